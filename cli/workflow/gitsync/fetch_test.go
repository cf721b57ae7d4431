package gitsync

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gitssh "github.com/go-git/go-git/v5/plumbing/transport/ssh"
	"golang.org/x/crypto/ssh"

	"shoal/api/gitspec"
)

// server is Debian's git behind HTTPS, with the rules of a hosted one.
type server struct {
	initFlags, setup string // setup runs before the last commit
	path, suffix     string // around the name of the repository
	user, wantedUser string
	needsMultiAck    bool
}

func (s server) start(t *testing.T) gitspec.Spec {
	t.Helper()
	root := t.TempDir()
	script := "git init -qb main " + s.initFlags + ` shop; cd shop; git config user.name ci; git config user.email ci@example.com
		echo 1 >compose.yaml; git add .; git commit -qm 1; git tag light; git tag -am release v1
		echo 2 >compose.yaml
		` + s.setup + "\ngit add .; git commit -qm 2"
	prepare := exec.CommandContext(t.Context(), "sh", "-ec", script)
	prepare.Dir = root
	prepare.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
	if out, err := prepare.CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	program, _ := exec.LookPath("git")
	backend := &cgi.Handler{Path: program, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + root, "GIT_HTTP_EXPORT_ALL=1"}}
	web := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		switch user, token, _ := r.BasicAuth(); {
		case strings.HasPrefix(r.URL.Path, "/former"):
			http.Redirect(w, r, strings.TrimPrefix(r.URL.RequestURI(), "/former"), http.StatusMovedPermanently)
		case token != "token" || user != cmp.Or(s.wantedUser, user):
			w.WriteHeader(http.StatusUnauthorized)
		case s.needsMultiAck && len(body) > 0 && !bytes.Contains(body, []byte("multi_ack")):
			w.WriteHeader(http.StatusBadRequest)
		default:
			backend.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(web.Close)
	return gitspec.Spec{
		Stack: "shop", Secret: "s", URL: strings.Replace(web.URL, "//", "//"+s.user, 1) + s.path + "/shop" + s.suffix,
		CACert: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})),
	}
}

// describeCheckout returns the content of compose.yaml and what was left out, or the error.
func describeCheckout(t *testing.T, spec gitspec.Spec) string {
	t.Helper()
	dir := t.TempDir()
	r, err := openRepository(spec, []byte("token\n"), dir)
	if err := cmp.Or(spec.Validate(), err); err != nil {
		t.Fatal(err)
	}
	head, err := r.head(t.Context())
	if err != nil {
		return err.Error()
	}
	commit, omitted, err := r.checkout(t.Context(), head, dir)
	if err != nil || commit.Hash != head.Hash().String() {
		t.Fatal(commit, err)
	}
	content, _ := os.ReadFile(filepath.Join(dir, "compose.yaml"))
	return fmt.Sprintf("%s %s", bytes.TrimSpace(content), omitted.tooLarge)
}

func TestServers(t *testing.T) {
	const video = "head -c 17M /dev/zero >video"
	for name, c := range map[string]struct {
		server
		branch, tag, want string
	}{
		"plain":                    {want: "2 []"},
		"final slash":              {server: server{suffix: "/"}, want: "2 []"},
		"renamed repository":       {server: server{path: "/former"}, want: "2 []"},
		"Azure DevOps":             {server: server{needsMultiAck: true, user: "acme@"}, want: "2 []"},
		"Bitbucket's user":         {server: server{user: "x-token-auth@", wantedUser: "x-token-auth"}, want: "2 []"},
		"SHA-256":                  {server: server{initFlags: "--object-format=sha256"}, want: "it uses SHA-256"},
		"annotated tag":            {tag: "v1", want: "1 []"},
		"lightweight tag":          {tag: "light", want: "1 []"},
		"tag as a branch":          {branch: "v1", want: "name it with --tag"},
		"missing tag":              {tag: "main", want: "has no tag main"},
		"large file":               {server: server{setup: video}, want: "2 [video]"},
		"large file with a filter": {server: server{setup: video + "; git config uploadpack.allowFilter true"}, want: "2 [video]"},
	} {
		t.Run(name, func(t *testing.T) {
			spec := c.start(t)
			spec.Branch = c.branch
			spec.Tag = c.tag
			if got := describeCheckout(t, spec); !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestSilentSSHServer(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	auth := &gitssh.Password{User: "git"}
	auth.HostKeyCallback = ssh.FixedHostKey(nil)
	r := &repository{spec: gitspec.Spec{URL: "ssh://git@" + listener.Addr().String() + "/shop"}, auth: auth, listTimeout: 50 * time.Millisecond}
	if _, err := r.head(t.Context()); !strings.Contains(fmt.Sprint(err), "timed out after 50ms") {
		t.Errorf("got %v", err)
	}
}

func TestOnlyAnotherErrorIsReported(t *testing.T) {
	if gist("read tcp 172.17.0.2:41234->192.0.2.1:443: reset, request 9f3a21") != gist("read tcp 172.17.0.2:50000->192.0.2.7:443: reset, request 00b1c2") {
		t.Error("a port or an ID makes another error")
	}
	if gist("status code: 502") == gist("status code: 401") {
		t.Error("another status is the same error")
	}
}
