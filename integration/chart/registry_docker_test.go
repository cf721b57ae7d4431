//go:build docker

package chart

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// chartAuthor runs shell commands in a new home directory, with shoal on the path.
type chartAuthor struct {
	t    *testing.T
	home string
	env  []string
}

func newChartAuthor(t *testing.T) *chartAuthor {
	t.Helper()
	home := t.TempDir()
	path := filepath.Dir(harness.ShoalBin(t)) + ":" + os.Getenv("PATH")
	a := &chartAuthor{t, home, []string{"HOME=" + home, "PATH=" + path}}
	a.write("db/Chart.yaml", "apiVersion: v2\nname: db\nversion: 1.0.0\n")
	a.write("db/values.yaml", "port: 5432\n")
	return a
}

func (a *chartAuthor) write(name, content string) {
	a.t.Helper()
	harness.Must(a.t, os.MkdirAll(filepath.Dir(filepath.Join(a.home, name)), 0o700))
	harness.Must(a.t, os.WriteFile(filepath.Join(a.home, name), []byte(content), 0o600))
}

func (a *chartAuthor) expect(success bool, line, want string) {
	a.t.Helper()
	cmd := exec.CommandContext(a.t.Context(), "sh", "-ec", line)
	cmd.Dir, cmd.Env = a.home, a.env
	if out, err := cmd.CombinedOutput(); (err == nil) != success || !strings.Contains(string(out), want) {
		a.t.Fatalf("%s: %v\n%s\nwant success %v and %q", line, err, out, success, want)
	}
}

func (a *chartAuthor) succeeds(line, want string) { a.t.Helper(); a.expect(true, line, want) }
func (a *chartAuthor) fails(line, want string)    { a.t.Helper(); a.expect(false, line, want) }

// startRegistry runs docker-registry without TLS on loopback, and sets $REG to its address.
func (a *chartAuthor) startRegistry(extraConfig string) string {
	a.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	harness.Must(a.t, err)
	addr := listener.Addr().String()
	harness.Must(a.t, listener.Close())
	a.write("registry.yml", fmt.Sprintf("version: 0.1\nstorage: {inmemory: {}}\nhttp: {addr: %q}\n%s", addr, extraConfig))
	server := exec.CommandContext(a.t.Context(), "docker-registry", "serve", "registry.yml")
	server.Dir = a.home
	harness.Must(a.t, server.Start())
	a.t.Cleanup(func() { _ = server.Wait() })
	harness.WaitFor(a.t, "the registry", func() (string, bool) {
		conn, err := net.Dial("tcp", addr)
		return fmt.Sprint(err), err == nil && conn.Close() == nil
	})
	a.env = append(a.env, "REG="+addr)
	return addr
}

// generateKey creates the key "Release key" with GnuPG, and exports it to secret.gpg.
func (a *chartAuthor) generateKey(algorithm, usage string) {
	a.t.Helper()
	a.t.Cleanup(func() {
		_ = exec.Command("gpgconf", "--homedir", filepath.Join(a.home, ".gnupg"), "--kill", "gpg-agent").Run()
	})
	const gpg = "gpg --batch --pinentry-mode loopback --passphrase opensesame "
	a.write("passphrase", "opensesame\n")
	a.succeeds(gpg+"--quick-generate-key 'Release key' "+algorithm+" "+usage, "")
	if usage == "cert" {
		a.succeeds(gpg+"--quick-add-key $(gpg -K --with-colons | awk -F: '/^fpr/ {print $10; exit}') ed25519 sign", "")
	}
	a.succeeds(gpg+"--export-secret-keys >secret.gpg; "+gpg+"--armor --export-secret-keys >secret.asc", "")
}

const signChart = "shoal app package db --sign --key Release --keyring secret.gpg --passphrase-file passphrase"

func TestChartsInARegistry(t *testing.T) {
	t.Parallel()
	a := newChartAuthor(t)
	addr := a.startRegistry("")
	a.generateKey("future-default", "default")
	a.succeeds(signChart+"; shoal app push db-1.0.0.tgz oci://$REG/charts", "Pushed: "+addr+"/charts/db:1.0.0")
	a.succeeds("for v in 1.1.0+b.1 2.0.0-rc.1; do shoal app push $(shoal app package db --version $v) oci://$REG/charts/; done", "")

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/v2/charts/db/manifests/1.0.0", http.NoBody)
	harness.Must(t, err)
	request.Header.Set("Accept", ocispec.MediaTypeImageManifest)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	harness.Must(t, err)
	defer response.Body.Close()
	var manifest ocispec.Manifest
	harness.Must(t, json.NewDecoder(response.Body).Decode(&manifest))
	var types []string
	for _, d := range append(manifest.Layers, manifest.Config) {
		types = append(types, strings.TrimPrefix(d.MediaType, "application/vnd.cncf.helm."))
	}
	if slices.Sort(types); !slices.Equal(types, []string{"chart.content.v1.tar+gzip", "chart.provenance.v1.prov", "config.v1+json"}) {
		t.Errorf("the manifest has the media types %v", types)
	}

	a.succeeds("shoal app show chart oci://$REG/charts/db", "version: 1.1.0+b.1")
	a.succeeds("shoal app show chart db --repo oci://$REG/charts --devel", "version: 2.0.0-rc.1")
	a.succeeds("shoal app show values --verify oci://$REG/charts/db@"+response.Header.Get("Docker-Content-Digest"), "port: 5432")
	a.succeeds("shoal app pull oci://$REG/charts/db:1.0.0 --verify -d out; cmp db-1.0.0.tgz out/db-1.0.0.tgz", "Signed by: Release key")
	a.fails("shoal app pull oci://$REG/charts/db --verify", "not signed")
	a.fails("shoal app pull oci://$REG/charts/db --version 3.0.0", "not found in the registry")
	a.fails("shoal app pull oci://$REG/charts/db --version 3.x", "3.x")
	a.fails("shoal app pull oci://$REG/charts/other", "not found in the registry")
	a.fails("shoal app push db-1.0.0.tgz oci://$REG/charts/db:1.0.0", "omit the chart's name and tag")

	a.write("shop/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\ndependencies: [{name: db, version: ^1, repository: 'oci://"+addr+"/charts'}]\n")
	a.succeeds("shoal app dependency update shop; rm -r shop/charts; shoal app dependency build shop; ls shop/charts", "\ndb-1.1.0+b.1.tgz")
	a.succeeds("shoal app dependency list shop --format '{{.Name}} {{.Status}}'", "db ok")
}

func TestChartsInARegistryWithAPassword(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	a := newChartAuthor(t)
	a.write("htpasswd", harness.RegUser+":"+harness.RegHash+"\n")
	addr := a.startRegistry("auth: {htpasswd: {realm: test, path: htpasswd}}\n")
	const push, show = "shoal app push db-1.0.0.tgz oci://$REG/charts", "shoal app show values oci://$REG/charts/db"
	a.fails("shoal app package db; "+push, "docker login "+addr)
	a.fails(push+" --username "+harness.RegUser+" --password "+harness.RegWrongPassword, "access denied")
	a.succeeds(push+" --username "+harness.RegUser+" --password "+harness.RegPassword, "Pushed")
	a.fails(show, "docker login "+addr)

	a.write("login/config.json", fmt.Sprintf(`{"auths": {%q: {"username": %q, "password": %q}}}`, addr, harness.RegUser, harness.RegPassword))
	a.succeeds("DOCKER_CONFIG=login "+show, "port: 5432")
	a.write(".docker/config.json", fmt.Sprintf(`{"credHelpers": {%q: "test"}}`, addr))
	a.write("docker-credential-test", fmt.Sprintf("#!/bin/sh\necho '{\"Username\": %q, \"Secret\": %q}'\n", harness.RegUser, harness.RegPassword))
	a.succeeds("chmod +x docker-credential-test; PATH=$HOME:$PATH "+show, "port: 5432")
}

func TestChartsSignedWithGnuPGKeys(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	for _, key := range [][2]string{{"default", "default"}, {"future-default", "default"}, {"ed25519", "cert"}} {
		a := newChartAuthor(t)
		a.generateKey(key[0], key[1])
		a.fails("shoal app package db --sign --key Release", "gpg --export-secret-keys")
		a.fails("shoal app package db --sign --key Release --keyring secret.gpg", "--passphrase-file")
		a.fails("echo wrong | "+signChart+" --passphrase-file -", "wrong passphrase")
		a.succeeds("HELM_KEY_PASSPHRASE=opensesame shoal app package db --sign --key Release --keyring secret.asc", "db-1.0.0.tgz")
		a.succeeds(signChart+"; gpg --verify db-1.0.0.tgz.prov; gpg --export >public.gpg; gpg --armor --export >public.asc", "Good signature")
		for _, keyring := range []string{"", "--keyring public.gpg", "--keyring public.asc"} {
			a.succeeds("shoal app verify db-1.0.0.tgz "+keyring, "Signed by: Release key")
		}
		a.fails("echo >>db-1.0.0.tgz; shoal app verify db-1.0.0.tgz", "does not match")
	}
}
