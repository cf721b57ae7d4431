//go:build docker

package commandline

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/cli"
	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// TestExamples types the examples of --help, all of them, on hosts that have an
// engine and nothing else, where everything is in its usual place.
func TestExamples(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.NewSite(t, 3)
	for _, h := range s.Hosts() {
		harness.AsInstalled(t, h)
	}
	dir := harness.ShopFiles(t)
	old := "version: \"3.8\"\nservices:\n  web: {image: \"web:1\", ports: [\"8082:8080\"]}\n"
	harness.Must(t, os.WriteFile(filepath.Join(dir, "old.yaml"), []byte(old), 0o600))
	harness.Must(t, os.CopyFS(filepath.Join(dir, "hello"), os.DirFS(harness.HelloChart(t))))
	harness.Must(t, os.WriteFile(filepath.Join(dir, "token.txt"), []byte(harness.RegPassword+"\n"), 0o600))
	harness.Must(t, os.WriteFile(filepath.Join(dir, "s3-keys"), []byte("AWS_ACCESS_KEY_ID=test-id\nAWS_SECRET_ACCESS_KEY=test-key\n"), 0o600))
	servers := exampleServers(t, s)
	token := ""
	for _, e := range cli.Examples() {
		if e.Host == "laptop" { // run by TestSetupOverSSH
			continue
		}
		h := s.ByName(e.Host)
		line := strings.NewReplacer("SHMTKN-1-...", token, "192.0.2.1", s.Host(1).Addr).Replace(servers.Replace(e.Line))
		if strings.HasPrefix(line, "shoal login") || strings.HasPrefix(line, "shoal context") || line == "shoal logout" { // keep the developer's own login
			line = "DOCKER_CONFIG=login " + line
		}
		if e.Endless {
			line = "timeout --preserve-status --signal INT 2 " + line
		} else {
			line = "timeout 600 sh -c " + harness.Quoted(line)
		}
		began := time.Now()
		out, err := harness.Typed(t, h, dir, line)
		t.Logf("%s (%v) %s\n%s", h.Name, time.Since(began).Round(10*time.Millisecond), e.Line, out)
		if err != nil && (!e.Endless || !strings.Contains(err.Error(), "exit status 130")) {
			t.Fatalf("%s: %s: %v", h.Name, e.Line, err)
		}
		switch {
		case strings.HasPrefix(e.Line, "shoal init"):
			token, err = harness.Typed(t, h, dir, "shoal join-token --quiet worker")
			harness.Must(t, err)
			token = strings.TrimSpace(token)
		case strings.HasPrefix(e.Line, "shoal node rm"):
			harness.WaitFor(t, h.Name+" to be alone", func() (string, bool) {
				nodes, err := harness.Typed(t, h, dir, "shoal node ls --quiet")
				return fmt.Sprint(nodes, err), len(strings.Fields(nodes)) == 2 // h3 is there
			})
		}
	}
	for _, h := range s.Hosts() {
		harness.WaitFor(t, h.Name+" to be as it was", func() (string, bool) {
			left, err := h.Docker(t.Context(), "ps", "--all", "--quiet", "--filter", "label=shoal.cluster.id")
			return fmt.Sprint(left, err), err == nil && strings.TrimSpace(left) == ""
		})
	}
}

// exampleServers starts a Git server, a registry, an issuer and an S3 server, and returns what points the examples at them.
func exampleServers(t *testing.T, s *harness.Site) *strings.Replacer {
	repo := harness.NewRepository(t)
	repo.Push(t, "add the site", `echo 'services: {web: {image: "web:1"}}' >compose.yaml`)
	gitURL, gitCA := s.ServeTLS(t, repo.Handler(t, ""))
	var issuerCA string
	issuer := harness.StartIssuer(t, func(h http.Handler) (url string) {
		url, issuerCA = s.ServeTLS(t, h)
		return url
	})
	s3URL, _ := s.StartS3(t)
	return strings.NewReplacer("s3.example.com", s3URL, "https://git.example.com", "--ca-file "+gitCA+" "+gitURL, "https://id.example.com", issuer.URL+" --ca-file "+issuerCA,
		"registry.example.com", harness.NewRegistrySite(t, s).Registry.Addr, "--username deploy", "--username "+harness.RegUser)
}
