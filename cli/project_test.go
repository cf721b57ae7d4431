package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/api/stackspec"
	"shoal/api/tasklog"
	"shoal/internal/apierr"
)

// addStack adds a deployed stack with these services.
func (f *fakeServer) addStack(name string, services ...string) {
	stack := &fakeStack{Name: name, Revision: 1, Phase: stackspec.Deployed}
	for _, short := range services {
		full := name + "_" + short
		f.addService("id-"+full, full, 1).Spec.Labels = map[string]string{stackspec.Label: name}
		stack.Services = append(stack.Services, stackspec.Progress{Name: full})
	}
	f.stacks[name] = stack
}

// enterProject changes to a new directory with a compose file.
func enterProject(t *testing.T, name, content string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
}

// echoLogs makes the log of each service its name.
func (f *fakeServer) echoLogs() {
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		if path != tasklog.Path {
			return false
		}
		var lines []tasklog.Line
		for _, s := range f.services {
			stack := s.Spec.Labels[stackspec.Label]
			isInStack := stack != "" && stack == r.URL.Query().Get("stack")
			if isInStack || slices.Contains([]string{s.ID, s.Spec.Name}, r.URL.Query().Get("service")) {
				lines = append(lines, tasklog.Line{Source: &tasklog.Source{ID: s.ID}, Text: []byte(s.Spec.Name)})
			}
		}
		writeLog(w, lines...)
		return true
	}
}

func TestShortServiceNames(t *testing.T) {
	const services = "services: {web: {image: a}, db: {image: b}}\n"
	for name, c := range map[string]struct {
		dir, file   string
		stacks      map[string][]string
		hasNamesake bool
		want        string // the service whose log is printed
		wantErr     string
	}{
		"name in the file":     {dir: "shop", file: "name: staging\n" + services, stacks: map[string][]string{"shop": {"web"}, "staging": {"web"}}, want: "staging_web"},
		"name of a directory":  {dir: "shop", file: services, stacks: map[string][]string{"shop": {"web"}, "staging": {"web"}}, want: "shop_web"},
		"only matching stack":  {dir: "src", file: services, stacks: map[string][]string{"shop": {"web", "db"}, "blog": {"web", "cache"}}, wantErr: "'shop_web'"},
		"service of that name": {dir: "shop", file: services, stacks: map[string][]string{"shop": {"web"}}, hasNamesake: true, want: "web"},
		"stack of that name":   {dir: "shop", file: services, stacks: map[string][]string{"shop": {"web"}, "web": {"front"}}, want: "web_front"},
		"two matching stacks":  {dir: "src", file: services, stacks: map[string][]string{"shop": {"web"}, "staging": {"web"}}, wantErr: "'staging_web'"},
		"another project":      {dir: "shop", file: "services: {api: {image: a}}", stacks: map[string][]string{"shop": {"web"}}, wantErr: "Did you mean 'shop_web'?"},
		"stack not deployed":   {dir: "shop", file: "name: new\n" + services, stacks: map[string][]string{"shop": {"web"}}, wantErr: "new_web"},
		"invalid file":         {dir: "shop", file: "services: [", hasNamesake: true, want: "web"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeServer(t)
			f.echoLogs()
			for stack, services := range c.stacks {
				f.addStack(stack, services...)
			}
			if c.hasNamesake {
				f.addService("id-web", "web", 1)
			}
			enterProject(t, c.dir, c.file)
			stdout, stderr, code := f.run(t, "logs", "--raw", "web")
			got := strings.TrimSpace(stdout)
			if got != c.want || (code == 0) != (c.wantErr == "") || !strings.Contains(stderr, c.wantErr) {
				t.Errorf("exit %d, stdout %q, stderr %q", code, stdout, stderr)
			}
		})
	}
}

func TestCommandsDefaultToTheStackOfTheProject(t *testing.T) {
	for _, c := range []struct{ dir, name, logs, rollback string }{
		{dir: "shop", name: "name: staging", logs: "staging_web", rollback: "staging"},
		{dir: "shop", logs: "shop_web"},
		{dir: "src"},
	} {
		f := newFakeServer(t)
		f.echoLogs()
		f.addStack("shop", "web")
		f.addStack("staging", "web")
		enterProject(t, c.dir, c.name+"\nservices: {web: {image: a}}")
		if stdout, stderr, code := f.run(t, "logs", "--raw"); strings.TrimSpace(stdout) != c.logs || (code == 0) != (c.logs != "") {
			t.Errorf("%+v: logs: exit %d, %q, %q", c, code, stdout, stderr)
		}
		f.run(t, "rollback", "--detach")
		var rolledBack string
		for _, request := range f.requests {
			if before, _, isRollback := strings.Cut(request, "/rollback"); isRollback {
				rolledBack = filepath.Base(before)
			}
		}
		if rolledBack != c.rollback {
			t.Errorf("%+v: it rolled back %q", c, rolledBack)
		}
	}
}

func TestOtherCommandsSuggestTheFullName(t *testing.T) {
	f := newFakeServer(t)
	f.addStack("shop", "web")
	for line, want := range map[string]string{"service scale web=2": "shop_web=2", "service restart web": "shop_web", "service rm web": "shop_web"} {
		if _, stderr, code := f.run(t, strings.Fields(line)...); code == 0 || !strings.Contains(stderr, "Did you mean '"+want+"'?") {
			t.Errorf("%s: exit %d, %q", line, code, stderr)
		}
	}
}

func TestPsOfAServiceWithALimitedToken(t *testing.T) {
	f := newFakeServer(t)
	f.addStack("shop", "web")
	f.streams = func(w http.ResponseWriter, _ *http.Request, path string) bool {
		isOutOfScope := strings.HasPrefix(path, "/shoal/v1/stacks/") && path != "/shoal/v1/stacks/shop"
		if isOutOfScope {
			refuse(w, http.StatusForbidden, "out of scope")
		}
		return isOutOfScope
	}
	if _, stderr, code := f.run(t, "ps", "shop_web"); code != 0 {
		t.Errorf("its own service: exit %d, %q", code, stderr)
	}
	if _, stderr, code := f.run(t, "ps", "blog"); code == 0 || !strings.Contains(stderr, "out of scope") {
		t.Errorf("another stack: exit %d, %q", code, stderr)
	}
}

func TestExecReportsAMissingLeader(t *testing.T) {
	f := newFakeServer(t)
	f.streams = func(w http.ResponseWriter, _ *http.Request, path string) bool {
		needsLeader := strings.HasPrefix(path, "/services/")
		if needsLeader {
			refuse(w, http.StatusServiceUnavailable, string(apierr.NoLeader))
		}
		return needsLeader
	}
	enterProject(t, "shop", "services: {web: {image: a}}")
	for _, name := range []string{"web", "shop_web"} {
		if _, stderr, code := f.run(t, "exec", name, "true"); code == 0 || !strings.Contains(stderr, string(apierr.NoLeader)) {
			t.Errorf("%s: exit %d, %q", name, code, stderr)
		}
	}
}

func TestCommandsAreNotRunInAGuessedStack(t *testing.T) {
	f := newFakeServer(t)
	f.addStack("shop", "web")
	f.streams = func(w http.ResponseWriter, _ *http.Request, path string) bool {
		isRun := strings.HasPrefix(path, "/shoal/v1/services/web/")
		if isRun {
			refuse(w, http.StatusNotFound, "service web not found")
		}
		return isRun
	}
	enterProject(t, "src", "services: {web: {image: a}}")
	for _, verb := range []string{"exec", "run"} {
		_, stderr, code := f.run(t, verb, "web", "true")
		if code == 0 || !strings.Contains(stderr, "Did you mean 'shop_web'?") {
			t.Errorf("%s: exit %d, %q", verb, code, stderr)
		}
	}
	for _, request := range f.requests {
		if strings.Contains(request, "shop_web") {
			t.Errorf("it sent %s", request)
		}
	}
}
