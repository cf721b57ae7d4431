package build

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"
	"github.com/google/go-cmp/cmp"

	"shoal/api/runspec"
	"shoal/api/stackspec"
)

// tree writes files, by name, below a new directory.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// files reads an archive: the text of its files by name.
func files(t *testing.T, archive io.Reader) map[string]string {
	t.Helper()
	found := map[string]string{}
	for in := tar.NewReader(archive); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return found
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(in)
		if err != nil {
			t.Fatal(err)
		}
		if header.Uid != 0 || header.Uname != "" {
			t.Errorf("%s belongs to %d %s, want root", header.Name, header.Uid, header.Uname)
		}
		if header.Typeflag == tar.TypeReg {
			found[header.Name] = string(text)
		}
	}
}

// fakeBuilder is as much of an engine as a build needs.
type fakeBuilder struct {
	t        *testing.T
	answer   string // to a build
	push     string // to a push
	context  map[string]string
	requests []string
	tags     [][]string // of each build

	buildKit     *bool
	dropsSession bool
}

func (f *fakeBuilder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, path, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v"), "/")
	f.requests = append(f.requests, path)
	switch {
	case path == "session" && f.dropsSession:
		panic(http.ErrAbortHandler)
	case path == "session":
		http.NotFound(w, r)
	case path == "build":
		f.tags = append(f.tags, r.URL.Query()["t"])
		f.context = files(f.t, r.Body)
		if q := r.URL.Query(); q.Get("version") != "1" || q.Get("dockerfile") == "" || q.Get("t") == "" {
			f.t.Errorf("query of the build: %v", q)
		}
		fmt.Fprint(w, f.answer)
	case strings.HasSuffix(path, "/push"):
		fmt.Fprint(w, f.push)
	case strings.HasPrefix(path, "images/"):
		fmt.Fprint(w, `{"Id":"`+strings.Split(path, "/")[1]+`","Os":"linux","Architecture":"arm64"}`)
	default:
		f.t.Errorf("call of %s", r.URL)
	}
}

func (f *fakeBuilder) run(images []Image, spec *stackspec.Spec) (progress string, err error) {
	f.t.Helper()
	server := httptest.NewServer(f)
	defer server.Close()
	api, err := client.NewClientWithOpts(client.WithHost(strings.Replace(server.URL, "http", "tcp", 1)), client.WithVersion("1.41"))
	if err != nil {
		f.t.Fatal(err)
	}
	defer api.Close()
	var said strings.Builder
	b := Builder{Client: api, PushAuth: func(string) (string, error) { return "", nil }, Progress: &said, BuildKit: f.buildKit}
	err = b.Run(f.t.Context(), images, spec)
	return said.String(), err
}

func service(name, image string) stackspec.Service {
	s := stackspec.Service{}
	s.Name = name
	s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: image}
	return s
}

const (
	testID     = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	testDigest = "sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
)

func TestServicesRunWhatWasBuilt(t *testing.T) {
	f := &fakeBuilder{t: t, answer: `{"stream":"Step 1/1 : FROM scratch\n"}{"aux":{"ID":"` + testID + `"}}{"stream":"Successfully built\n"}`}
	spec := &stackspec.Spec{Services: []stackspec.Service{service("shop_db", "db:1"), service("shop_web", "shop-web")}}
	spec.Services[1].Run = &runspec.Spec{Privileged: true}
	given := spec.Services[1].Run
	said, err := f.run([]Image{{Service: "web", Name: "shop-web", Context: tree(t, map[string]string{"Dockerfile": "FROM scratch", "a": "1"})}}, spec)
	if err != nil {
		t.Fatal(err)
	}
	want := service("shop_web", "shop-web:latest")
	want.TaskTemplate.Placement = &swarm.Placement{Platforms: []swarm.Platform{{OS: "linux", Architecture: "arm64"}}}
	want.Run = &runspec.Spec{Privileged: true, ImageID: testID}
	if diff := cmp.Diff([]stackspec.Service{service("shop_db", "db:1"), want}, spec.Services); diff != "" {
		t.Errorf("services (-want +got):\n%s", diff)
	}
	if given.ImageID != "" {
		t.Error("what the caller gave was changed in place")
	}
	if f.context["a"] != "1" || !strings.HasPrefix(said, "web: building image shop-web\n") || !strings.HasSuffix(said, "\nweb: Step 1/1 : FROM scratch\n") {
		t.Errorf("context %v, progress %q", f.context, said)
	}
}

func TestImageOfARegistryIsPushedAndPinned(t *testing.T) {
	const name = "reg.example:5000/shop/web:2"
	f := &fakeBuilder{t: t, answer: `{"aux":{"ID":"` + testID + `"}}`, push: `{"status":"Pushed"}{"aux":{"Tag":"2","Digest":"` + testDigest + `","Size":5}}`}
	spec := &stackspec.Spec{Services: []stackspec.Service{service("web", name)}}
	image := Image{Service: "web", Name: name, Tags: []string{"web:local"}, Context: tree(t, map[string]string{"Dockerfile": ""})}
	if _, err := f.run([]Image{image}, spec); err != nil {
		t.Fatal(err)
	}
	if got := spec.Services[0]; got.TaskTemplate.ContainerSpec.Image != name+"@"+testDigest || got.Run != nil {
		t.Errorf("image %s, run %v", got.TaskTemplate.ContainerSpec.Image, got.Run)
	}
	f.push = `{"status":"x"}{"errorDetail":{"message":"no basic auth credentials"},"error":"no basic auth credentials"}`
	if _, err := f.run([]Image{image}, spec); err == nil || !strings.Contains(err.Error(), "build of service web: push "+name+": no basic auth credentials") {
		t.Errorf("a push that is refused: %v", err)
	}
}

func TestServicesShareABuild(t *testing.T) {
	f := &fakeBuilder{t: t, answer: `{"aux":{"ID":"` + testID + `"}}`}
	spec := &stackspec.Spec{Services: []stackspec.Service{service("api", "shop:1"), service("web", "shop:1")}}
	dir := tree(t, map[string]string{"Dockerfile": ""})
	api, web := Image{Service: "api", Name: "shop:1", Context: dir}, Image{Service: "web", Name: "shop:1", Context: dir}
	if _, err := f.run([]Image{api, web}, spec); err != nil {
		t.Fatal(err)
	}
	if n := len(slices.DeleteFunc(f.requests, func(path string) bool { return path != "build" })); n != 1 {
		t.Errorf("%d builds, want 1", n)
	}
	for _, s := range spec.Services {
		if s.Run == nil || s.Run.ImageID != testID {
			t.Errorf("service %s runs %+v", s.Name, s.Run)
		}
	}
	web.Target, f.requests = "debug", nil
	if _, err := f.run([]Image{api, web}, spec); err == nil || !strings.Contains(err.Error(), "services api and web build different images named shop:1") || len(f.requests) > 0 {
		t.Errorf("two images with one name: %v after %q", err, f.requests)
	}
}

func TestFailedBuildSaysItsLastLines(t *testing.T) {
	var answer strings.Builder
	for i := range 30 {
		fmt.Fprintf(&answer, `{"stream":"line %d\n"}`, i)
	}
	answer.WriteString(`{"errorDetail":{"code":2,"message":"make returned a non-zero code: 2"},"error":"make returned a non-zero code: 2"}`)
	f := &fakeBuilder{t: t, answer: answer.String()}
	_, err := f.run([]Image{{Service: "web", Name: "web", Context: tree(t, map[string]string{"Dockerfile": ""})}}, &stackspec.Spec{})
	if err == nil {
		t.Fatal("no error")
	}
	lines := strings.Split(err.Error(), "\n")
	if len(lines) != 2+20 || lines[0] != "build of service web: make returned a non-zero code: 2" || lines[len(lines)-1] != "  line 29" {
		t.Errorf("error: %v", err)
	}
}

func TestBadBuilds(t *testing.T) {
	dir := tree(t, map[string]string{"file": ""})
	for _, c := range []struct {
		image Image
		want  string
	}{
		{Image{Context: filepath.Join(dir, "none")}, "context: stat"},
		{Image{Context: filepath.Join(dir, "file")}, "is not a directory"},
		{Image{Context: dir}, "dockerfile: stat " + dir + "/Dockerfile"},
		{Image{Context: dir, Dockerfile: "/none/Dockerfile"}, "dockerfile: open /none/Dockerfile"},
		{Image{Context: "https://example.com/a.git", Inline: "FROM scratch"}, "dockerfile_inline requires a local build context"},
	} {
		c.image.Service = "web"
		f := &fakeBuilder{t: t}
		if _, err := f.run([]Image{c.image}, &stackspec.Spec{}); err == nil || !strings.Contains(err.Error(), c.want) || len(f.requests) > 0 {
			t.Errorf("%+v: %v after %q, want %q and no request", c.image, err, f.requests, c.want)
		}
	}
}

func TestWhichNamesHaveARegistry(t *testing.T) {
	for name, want := range map[string]bool{
		"web": false, "shop/web:1": false, "web:5000": false, "reg.example/web": true, "localhost/web": true, "reg:5000/web": true, "docker.io/me/web": true,
	} {
		if got := namesRegistry(name); got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestPushFromTheContainerdImageStore(t *testing.T) {
	const name = "reg.example/web:2"
	f := &fakeBuilder{t: t, answer: `{"aux":{"ID":"` + testID + `"}}`, push: `{"status":"2: digest: ` + testDigest + ` size: 5"}{"aux":{"contentMissing":true}}`}
	spec := &stackspec.Spec{Services: []stackspec.Service{service("web", name)}}
	_, err := f.run([]Image{{Service: "web", Name: name, Context: tree(t, map[string]string{"Dockerfile": ""})}}, spec)
	if got := spec.Services[0].TaskTemplate.ContainerSpec.Image; err != nil || got != name+"@"+testDigest {
		t.Errorf("image %s, %v", got, err)
	}
}

func TestOneDockerfileIsBuiltOnce(t *testing.T) {
	const pushed = "reg.example/job:1"
	f := &fakeBuilder{t: t, answer: `{"aux":{"ID":"` + testID + `"}}`, push: `{"aux":{"Digest":"` + testDigest + `"}}`}
	spec := &stackspec.Spec{Services: []stackspec.Service{service("worker", "shop-worker"), service("job", pushed)}}
	dir := tree(t, map[string]string{"Dockerfile": ""})
	_, err := f.run([]Image{
		{Service: "web", Name: "shop-web", Context: dir},
		{Service: "debug", Name: "shop-debug", Context: dir, Target: "debug"},
		{Service: "worker", Name: "shop-worker", Context: dir, Dockerfile: "./Dockerfile", Tags: []string{"worker:2"}},
		{Service: "admin", Name: "shop-admin", Context: dir, Args: map[string]*string{"ADMIN": new("1")}},
		{Service: "job", Name: pushed, Context: dir},
	}, spec)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([][]string{{"shop-web", "shop-worker", "worker:2", pushed}, {"shop-debug"}, {"shop-admin"}}, f.tags); diff != "" {
		t.Errorf("builds (-want +got):\n%s", diff)
	}
	if worker := spec.Services[0]; worker.TaskTemplate.ContainerSpec.Image != "shop-worker:latest" || worker.Run.ImageID != testID {
		t.Errorf("the worker runs %s, %+v", worker.TaskTemplate.ContainerSpec.Image, worker.Run)
	}
	if got := spec.Services[1].TaskTemplate.ContainerSpec.Image; got != pushed+"@"+testDigest {
		t.Errorf("the job runs %s", got)
	}
}

// The fake engine refuses each session.
func TestWhenTheClassicBuilderRuns(t *testing.T) {
	for name, c := range map[string]struct {
		image    Image
		buildKit *bool
		isLost   bool
		want     []string
	}{
		"by default":        {want: []string{"session", "build"}},
		"the host network":  {image: Image{Network: "host"}, want: []string{"session", "build"}},
		"a named network":   {image: Image{Network: "mirror"}, want: []string{"build"}},
		"DOCKER_BUILDKIT=0": {buildKit: new(false), want: []string{"build"}},
		"DOCKER_BUILDKIT=1": {buildKit: new(true), want: []string{"session"}},
		"secrets":           {image: Image{Secrets: map[string][]byte{"a": nil}}, buildKit: new(false), want: []string{"session"}},
		"a lost connection": {isLost: true, want: []string{"session"}},
	} {
		f := &fakeBuilder{t: t, answer: `{"aux":{"ID":"` + testID + `"}}`, buildKit: c.buildKit, dropsSession: c.isLost}
		c.image.Name = "web"
		c.image.Context = t.TempDir()
		c.image.Inline = "FROM scratch"
		_, err := f.run([]Image{c.image}, &stackspec.Spec{})
		got := slices.DeleteFunc(f.requests, func(path string) bool { return strings.HasPrefix(path, "images/") })
		if !slices.Equal(got, c.want) || (err == nil) != slices.Contains(c.want, "build") {
			t.Errorf("%s: %v after %q, want %q", name, err, got, c.want)
		}
	}
}

func TestEachImageKeepsItsBase(t *testing.T) {
	const one, two, own = "os:1@" + testID, "os:1@" + testDigest, "reg.example/own:latest@" + testID
	images := []Image{
		{Name: "web", CurrentBases: []string{one}},
		{Name: "new"},
		{Name: "rolled-back", CurrentBases: []string{two}},
		{Name: "reg.example/own", Target: "base"},
		{Name: "on-own", Target: "app", CurrentBases: []string{one, own}},
	}
	releaseBuiltBases(images)
	got := map[string][]string{}
	for _, group := range groupByContent(images) {
		got[strings.Join(namesOf(group), " ")] = Builder{}.optionsOf(group).CurrentBases
	}
	want := map[string][]string{"web new": {one}, "rolled-back": {two}, "reg.example/own": nil, "on-own": {one}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("bases of the builds (-want +got):\n%s", diff)
	}
}

func TestBasesAreBuiltFirstAndNotPulled(t *testing.T) {
	dir := tree(t, map[string]string{"app/dockerfile": "FROM mybase\nCOPY --from=tools:1 /a /\n", "base/Dockerfile": "FROM os:1\n"})
	var got []string
	for _, i := range basesFirst([]Image{
		{Name: "app", Context: filepath.Join(dir, "app"), Pull: true},
		{Name: "mybase", Context: filepath.Join(dir, "base"), Pull: true},
	}) {
		got = append(got, fmt.Sprint(i.Name, i.Options().BuiltBases))
	}
	if want := []string{"mybase[]", "app[mybase:latest]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
