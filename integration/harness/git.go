package harness

import (
	"net/http"
	"net/http/cgi"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Repository is a bare repository of Debian's git, with a clone. The hosts of a lab share their directory.
type Repository struct {
	// Dir has the clone in work, and the repository in shop.git.
	Dir string
}

// NewRepository returns a repository whose default branch is main, without a commit.
func NewRepository(t testing.TB) Repository {
	t.Helper()
	r := Repository{Dir: t.TempDir()}
	r.run(t, "git init -q --bare -b main shop.git && git init -q -b main work")
	return r
}

func (r Repository) run(t testing.TB, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = r.Dir
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Push runs a script in the clone, commits and pushes what it has changed, and returns the short hash.
func (r Repository) Push(t testing.TB, subject, script string) string {
	t.Helper()
	return r.run(t, "cd work\n"+script+"\ngit add -A; git -c user.name=test -c user.email=test@example.com commit -qm "+Quoted(subject)+
		"; git push -q ../shop.git main; git rev-parse --short=7 HEAD")
}

// Handler serves the repository at /shop.git, to clients that have a password.
func (r Repository) Handler(t testing.TB, password string) http.Handler {
	t.Helper()
	backend := &cgi.Handler{Path: filepath.Join(r.run(t, "git --exec-path"), "git-http-backend"), Env: []string{"GIT_PROJECT_ROOT=" + r.Dir, "GIT_HTTP_EXPORT_ALL=1"}}
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if _, given, _ := request.BasicAuth(); given != password {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		backend.ServeHTTP(w, request)
	})
}

// BlockClusterPort keeps the containers of all hosts from the managers, like a firewall that admits only nodes.
func (s *Site) BlockClusterPort(t testing.TB) {
	t.Helper()
	for _, h := range s.Hosts() {
		OnHost(t, h, "iptables -t mangle -I PREROUTING -i docker0 -p tcp --dport 2377 -j DROP")
	}
}
