package chart_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/cli/load/chart"
)

// files are the contents of a directory, by path.
type files map[string]string

const webService = "services: {web: {image: web}}\n"

func metadata(name, dependencies string) string {
	return "apiVersion: v2\nname: " + name + "\nversion: 1.0.0\ndependencies: [" + dependencies + "]\n"
}

// app returns a chart named app with the given files.
func app(more files) files {
	all := files{"Chart.yaml": metadata("app", "")}
	maps.Copy(all, more)
	return all
}

func write(t *testing.T, all files) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range all {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

func tgz(t *testing.T, all files) string {
	t.Helper()
	var out bytes.Buffer
	zipped, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed)
	w := tar.NewWriter(zipped)
	for name, text := range all {
		must(t, w.WriteHeader(&tar.Header{Name: "chart/" + name, Size: int64(len(text)), Mode: 0o600}))
		_, err := w.Write([]byte(text))
		must(t, err)
	}
	must(t, w.Close())
	must(t, zipped.Close())
	return out.String()
}

func load(t *testing.T, path string) *chart.Chart {
	t.Helper()
	c, err := chart.Load(path)
	must(t, err)
	return c
}

func tryRender(t *testing.T, all files, o chart.RenderOptions) (*chart.Rendered, error) {
	t.Helper()
	c, err := chart.Load(write(t, app(all)))
	if err != nil {
		return nil, err
	}
	o.Release = "r"
	return chart.Render(t.Context(), c, o)
}

func render(t *testing.T, all files, o chart.RenderOptions) *appspec.Content {
	t.Helper()
	out, err := tryRender(t, all, o)
	must(t, err)
	return &out.Content
}

func set(args ...string) chart.RenderOptions {
	return chart.RenderOptions{Values: chart.ValueFlags{Set: args}}
}

func service(t *testing.T, c *appspec.Content, key string) stackspec.Service {
	t.Helper()
	for _, s := range c.Spec.Services {
		if s.Name == "r_"+key {
			return s
		}
	}
	t.Fatalf("no service %s in\n%s", key, c.Manifest)
	return stackspec.Service{}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q does not contain %q", text, part)
		}
	}
}

func fails(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil {
		t.Errorf("no error, want %q", parts)
		return
	}
	contains(t, err.Error(), parts...)
}

func TestArchivesHaveTheirOwnFiles(t *testing.T) {
	const template = "services: { {{ .Chart.Name }}: {image: a, env_file: ./env}}"
	all := app(files{"env": "FROM=parent", "templates/a.yaml": template})
	all["charts/sub-1.0.0.tgz"] = tgz(t, files{"Chart.yaml": metadata("sub", ""), "env": "FROM=$sub", "templates/a.yaml": template})
	archived := load(t, filepath.Join(write(t, files{"app.tgz": tgz(t, all)}), "app.tgz"))
	out, err := chart.Render(t.Context(), archived, chart.RenderOptions{Release: "r"})
	must(t, err)
	equal(t, "parent", service(t, &out.Content, "app").TaskTemplate.ContainerSpec.Env, []string{"FROM=parent"})
	equal(t, "subchart", service(t, &out.Content, "sub").TaskTemplate.ContainerSpec.Env, []string{"FROM=$sub"})
	equal(t, "digest", out.Content.Chart.Digest, render(t, all, set()).Chart.Digest)
}

func TestLoadRefuses(t *testing.T) {
	_, err := chart.Load(filepath.Join(write(t, files{"app.tgz": tgz(t, app(files{"../x": ""}))}), "app.tgz"))
	fails(t, err, "parent directory")
	_, err = chart.Load(t.TempDir())
	fails(t, err, "no Chart.yaml")

	dir := write(t, app(nil))
	must(t, os.Symlink(filepath.Join(write(t, files{"private": "x"}), "private"), filepath.Join(dir, "link")))
	_, err = chart.Load(dir)
	fails(t, err, "link", "stay inside the chart")
	must(t, os.WriteFile(filepath.Join(dir, ".helmignore"), []byte("link\r\n"), 0o600))
	load(t, dir)

	must(t, os.Symlink(".", filepath.Join(dir, "loop")))
	_, err = chart.Load(dir)
	fails(t, err, "loop")

	dir = write(t, app(files{"large": ""}))
	must(t, os.Truncate(filepath.Join(dir, "large"), 101<<20))
	_, err = chart.Load(dir)
	fails(t, err, "exceed 100 MiB")
}

func TestWindowsEncodings(t *testing.T) {
	for name, encode := range map[string]func(string) (string, error){
		"UTF-8":  unicode.UTF8BOM.NewEncoder().String,
		"UTF-16": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String,
	} {
		all := app(files{
			"values.yaml": "a: é\n", "values.schema.json": "{}\n", "extra.yaml": "b: ü\n",
			"templates/a.yaml": webService, "templates/NOTES.txt": "{{ .Values.a }}\n{{ .Values.b }}\n",
		})
		for file, text := range all {
			all[file], _ = encode(strings.ReplaceAll(text, "\n", "\r\n"))
		}
		o := chart.RenderOptions{Values: chart.ValueFlags{Files: []string{"-"}}, Stdin: strings.NewReader(all["extra.yaml"])}
		equal(t, name, render(t, all, o).Notes, "é\nü\n")
	}
}

func TestLint(t *testing.T) {
	c := load(t, write(t, files{
		"Chart.yaml":          "apiVersion: v2\nname: app\nversion: '1.0'\nappVersion: 1.10\nrequires: []\n",
		"templates/a.yaml":    `services: {web: {image: {{ required "set image" .Values.image | quote }}}}`,
		"templates/a.yaml~":   "",
		"charts/x/Chart.yaml": metadata("x", ""),
	}))
	warnings, err := chart.Lint(t.Context(), c, chart.RenderOptions{Release: "r"})
	must(t, err)
	contains(t, strings.Join(warnings, "\n"), `unknown field "requires"`, "appVersion is a number", "MAJOR.MINOR.PATCH", "contains x", "a.yaml~", "set image")
	_, err = chart.Lint(t.Context(), c, chart.RenderOptions{Release: "r", Values: chart.ValueFlags{Set: []string{"image=UPPER"}}})
	fails(t, err, "invalid image name")
}

func TestExamples(t *testing.T) {
	const examples = "../../../examples/charts/"
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(examples+"shop")))
	must(t, os.RemoveAll(filepath.Join(dir, "charts")))
	for _, name := range []string{"common", "postgres", "redis"} {
		must(t, os.CopyFS(filepath.Join(dir, "charts", name), os.DirFS(examples+name)))
	}
	c := load(t, dir)
	first, err := chart.Render(t.Context(), c, chart.RenderOptions{Release: "r"})
	must(t, err)
	equal(t, "warnings", first.Warnings, nil)
	equal(t, "services, hooks and claims", []int{len(first.Content.Spec.Services), len(first.Content.Hooks), len(first.Content.Spec.Claims)}, []int{3, 3, 2})
	second, err := chart.Render(t.Context(), c, chart.RenderOptions{Release: "r", Upgrade: true, Lookup: stored(&first.Content)})
	must(t, err)
	equal(t, "manifest after an upgrade", second.Content.Manifest, first.Content.Manifest)
}

func TestReplicatedPostgres(t *testing.T) {
	c := load(t, "../../../examples/charts/postgres-ha")
	first, err := chart.Render(t.Context(), c, chart.RenderOptions{Release: "r"})
	must(t, err)
	equal(t, "warnings", first.Warnings, nil)
	second, err := chart.Render(t.Context(), c, chart.RenderOptions{Release: "r", Upgrade: true, Lookup: stored(&first.Content)})
	must(t, err)
	equal(t, "passwords after an upgrade", second.Content.Spec.Secrets, first.Content.Spec.Secrets)
	equal(t, "settings after an upgrade", second.Content.Spec.Configs, first.Content.Spec.Configs)
	const archive = "archive.volume=v,archive.passwordSecretName=p,"
	for value, message := range map[string]string{"replicas=1": "cannot be lowered to 1", archive + "restore.time=latest": "postgres-ha restore --time"} {
		options := chart.RenderOptions{Release: "r", Upgrade: true, Lookup: stored(&first.Content), Values: chart.ValueFlags{Set: []string{value}}}
		_, err := chart.Render(t.Context(), c, options)
		fails(t, err, message)
	}
	for value, field := range map[string]string{
		"archive.url=s3:http://host/bucket": "url", "restore.time=latest": "needs an archive",
		"archive.url=s3://host/bucket,archive.passwordSecretName=": "archive.passwordSecretName",
		archive + "restore.from=db":                                "needs restore.time", archive + "archive.options.repo1-cipher-type=none": "repo1-cipher-type",
		"replicas=2": "replicas", "parameters.synchronous_commit=off": `"synchronous_commit" is not allowed`, "parameters.FSYNC=off": "FSYNC",
		"username=postgres": "username", "storage.on_node_loss=empty": "on_node_loss", "backups.keep=1": "backups",
	} {
		_, err := chart.Render(t.Context(), c, chart.RenderOptions{Release: "r", Values: chart.ValueFlags{Set: []string{value}}})
		fails(t, err, field)
	}
}

func TestReplicatedPostgresLeavesOutWhatItsArchiveHas(t *testing.T) {
	c := load(t, "../../../examples/charts/postgres-ha")
	for value, want := range map[string]int{"replicas=3": 0, "archive.url=s3://host/b": 2, "archive.url=s3://host/b,backup.repository=offsite": 1} {
		rendered, err := chart.Render(t.Context(), c, chart.RenderOptions{Release: "r", Values: chart.ValueFlags{Set: []string{value}}})
		must(t, err)
		leftOut := 0
		for _, claim := range rendered.Content.Spec.Claims {
			if claim.Labels["shoal.volume.backup"] == "false" {
				leftOut++
			}
		}
		equal(t, value, leftOut, want)
	}
}

func TestReplicatedPostgresReusesValuesOfItsFirstVersion(t *testing.T) {
	c := load(t, "../../../examples/charts/postgres-ha")
	const computed = `{image: "postgres-ha:1.0.0", replicas: 3, database: app, username: app, password: "", parameters: {},
  storage: {size: 2G}, resources: {}, constraints: [], proxy: {port: 0, constraints: []},
  backup: {repository: "", schedule: "0 3 * * *", keep: 7, storage: {}}}`
	for value, settings := range map[string]string{
		"slots={a}": `"write":true`,
		"archive.volume=v,archive.passwordSecretName=p,archive.write=false": `"write":false`,
		"archive.hour=0,passwords.api=given":                                `"hour":0`,
	} {
		options := chart.RenderOptions{Release: "r", Values: chart.ValueFlags{Set: []string{value}}}
		installed, err := chart.Render(t.Context(), c, options)
		must(t, err)
		options.Upgrade = true
		options.Lookup = stored(&installed.Content)
		options.Reuse = chart.ReuseValues
		options.Previous = &appspec.Content{Computed: computed}
		upgraded, err := chart.Render(t.Context(), c, options)
		must(t, err)
		equal(t, value, upgraded.Content.Spec, installed.Content.Spec)
		if got := string(options.Lookup.Configs["r_postgres-ha-settings"]); !strings.Contains(got, settings) {
			t.Errorf("%s: the settings are %s", value, got)
		}
	}
}
