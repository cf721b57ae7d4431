package source

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/docker/cli/cli/config"
)

func TestLocate(t *testing.T) {
	setup(t)
	publish(t, "db", nil, "1.0.0", "1.1.0", "2.0.0-rc.1")
	url := serve(t, publicFiles())
	ok(t, AddRepository(t.Context(), "acme", url, false, Options{}))
	for _, c := range []struct {
		ref  string
		o    Options
		want string
	}{
		{"acme/db", Options{}, "1.1.0"},
		{"acme/db", Options{Version: "~1.0"}, "1.0.0"},
		{"acme/db", Options{Devel: true}, "2.0.0-rc.1"},
		{"db", Options{Repo: url + "/"}, "1.1.0"},
		{url + "/db-1.0.0.tgz", Options{}, "1.0.0"},
		{"public/db-1.0.0.tgz", Options{}, "1.0.0"},
		{"db", Options{}, "2.0.0-rc.1"},
	} {
		if got, err := locatedVersion(t, c.ref, c.o); got != c.want {
			t.Errorf("%s with %+v: got %q, %v; want %s", c.ref, c.o, got, err, c.want)
		}
	}
	for ref, want := range map[string]string{
		"./nothing": "chart ./nothing not found", "other/db": "shoal app repo add other", "acme/x": "shoal app repo update",
		url + "/x.tgz": "404 Not Found", "ftp://host/x.tgz": "invalid URL", "oci://user:secret@host/x": "without credentials",
	} {
		refused(t, locateError(t, ref, Options{}), want)
	}
	ok(t, writeFile("public/db-1.1.0.tgz", []byte(read(t, "public/db-1.0.0.tgz"))))
	refused(t, locateError(t, "acme/db", Options{}), "does not have the digest in the index")
}

func TestPull(t *testing.T) {
	setup(t)
	publish(t, "db", newSigner(t, "keys"), "1.0.0")
	o := Options{Repo: serve(t, publicFiles()), WithProvenance: true}
	path, err := Pull(t.Context(), "db", o, PullOptions{Destination: "out"})
	ok(t, err)
	ok(t, Verify(path, Options{Keyring: "keys"}))
	untar := PullOptions{Destination: "out", Untar: true, UntarDir: "src"}
	_, err = Pull(t.Context(), "db", o, untar)
	ok(t, err)
	if got := read(t, "out/src/db/values.yaml"); got != "version: 1.0.0\n" {
		t.Errorf("values.yaml = %q", got)
	}
	_, err = Pull(t.Context(), "db", o, untar)
	refused(t, err, "already exists")
}

func TestRepositoryLifecycleAndSearch(t *testing.T) {
	setup(t)
	publish(t, "db", nil, "1.0.0", "1.1.0", "2.0.0-rc.1")
	url := serve(t, publicFiles())
	search := func(q Query, o Options, want string) {
		t.Helper()
		matches, err := Search(t.Context(), q, o)
		ok(t, err)
		var got []string
		for _, m := range matches {
			got = append(got, m.Name+":"+m.Version)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%+v found %v, want %s", q, got, want)
		}
	}
	ok(t, AddRepository(t.Context(), "acme", url, false, Options{}))
	ok(t, AddRepository(t.Context(), "acme", url, false, Options{}))
	refused(t, AddRepository(t.Context(), "acme", url+"/other", false, Options{}), "--force-update")
	refused(t, AddRepository(t.Context(), "acme", url+"/other", true, Options{}), "404")
	refused(t, AddRepository(t.Context(), "../x", url, false, Options{}), "invalid repository name")
	html := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") }))
	refused(t, AddRepository(t.Context(), "html", html, false, Options{}), "not a chart index")

	publish(t, "web", nil, "3.0.0")
	search(Query{}, Options{}, "acme/db:1.1.0")
	ok(t, UpdateRepositories(t.Context(), nil, Options{}))
	search(Query{Keyword: "THE WEB"}, Options{}, "acme/web:3.0.0")
	search(Query{Keyword: "db", AllVersions: true}, Options{}, "acme/db:1.1.0 acme/db:1.0.0")
	search(Query{Keyword: "/d.$", Regexp: true}, Options{Devel: true}, "acme/db:2.0.0-rc.1")
	search(Query{}, Options{Version: "<1.1"}, "acme/db:1.0.0")

	refused(t, RemoveRepositories(t.Context(), []string{"acme", "html"}, Options{}), `no repository named "html"`)
	ok(t, RemoveRepositories(t.Context(), []string{"acme"}, Options{}))
	_, err := Search(t.Context(), Query{}, Options{})
	refused(t, err, "no repositories")
}

func requireLogin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "user" || password != "hunter2" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func TestCredentialsStayWithTheirRepository(t *testing.T) {
	setup(t)
	publish(t, "db", nil, "1.0.0")
	var leaked atomic.Bool
	mirror := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		leaked.CompareAndSwap(false, r.Header.Get("Authorization") != "")
		publicFiles().ServeHTTP(w, r)
	}))
	ok(t, WriteIndex("public", mirror, "", false))
	url := serve(t, requireLogin(http.RedirectHandler(mirror+"/index.yaml", http.StatusFound)))
	refused(t, AddRepository(t.Context(), "acme", url, false, Options{}), "check --username")

	var out strings.Builder
	ok(t, AddRepository(t.Context(), "acme", url, false, Options{Username: "user", Password: "hunter2", Out: &out}))
	ok(t, UpdateRepositories(t.Context(), nil, Options{}))
	ok(t, locateError(t, "acme/db", Options{}))
	if leaked.Load() {
		t.Error("another server received the credentials")
	}
	if ok(t, locateError(t, "acme/db", Options{PassCredentials: true})); !leaked.Load() {
		t.Error("PassCredentials had no effect")
	}
	path, _ := configPath(Options{})
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 || !strings.Contains(out.String(), "unencrypted in "+path) {
		t.Errorf("got file %v, %v and warning %q", info, err, &out)
	}
	err := locateError(t, strings.Replace(url, "//", "//user:wrong-secret@", 1)+"/db.tgz", Options{})
	if err == nil || strings.Contains(err.Error(), "wrong-secret") {
		t.Errorf("got error %v", err)
	}
}

func TestPasswordGoesToTheCredentialHelper(t *testing.T) {
	setup(t)
	const helper = "#!/bin/sh\ncase $1 in store) cat >vault;; get) cat vault;; erase) rm vault;; esac\n"
	ok(t, os.WriteFile(filepath.Join(config.Dir(), "docker-credential-test"), []byte(helper), 0o700)) //nolint:gosec // a program
	ok(t, writeFile(filepath.Join(config.Dir(), "config.json"), []byte(`{"credsStore": "test"}`)))
	t.Setenv("PATH", config.Dir()+":"+os.Getenv("PATH"))
	publish(t, "db", nil, "1.0.0")
	ok(t, AddRepository(t.Context(), "acme", serve(t, requireLogin(publicFiles())), false, Options{Username: "user", Password: "hunter2"}))
	ok(t, locateError(t, "acme/db", Options{}))
	for path, content := range snapshot(t, config.Dir()) {
		if strings.Contains(content, "hunter2") {
			t.Errorf("%s contains the password", path)
		}
	}
	ok(t, RemoveRepositories(t.Context(), []string{"acme"}, Options{}))
	if _, err := os.Stat("vault"); err == nil {
		t.Error("the password outlived its repository")
	}
}

func TestPrivateCA(t *testing.T) {
	setup(t)
	publish(t, "db", nil, "1.0.0")
	server := httptest.NewTLSServer(publicFiles())
	defer server.Close()
	refused(t, AddRepository(t.Context(), "acme", server.URL, false, Options{}), "--ca-file")
	ok(t, writeFile("ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	ok(t, AddRepository(t.Context(), "acme", server.URL, false, Options{CAFile: "ca.pem"}))
	ok(t, locateError(t, "acme/db", Options{}))
}

func TestDownloadsAreLimited(t *testing.T) {
	for _, chunked := range []bool{false, true} {
		url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if chunked {
				_ = http.NewResponseController(w).Flush()
			}
			fmt.Fprint(w, strings.Repeat("x", 1025))
		}))
		_, err := get(t.Context(), url, url, Options{}, 1024)
		refused(t, err, "exceeds the limit of 1KiB")
		_, err = get(t.Context(), url, url, Options{}, 1025)
		ok(t, err)
	}
}

func TestPlainHTTPIsImpliedOnlyOnLoopback(t *testing.T) {
	for host, want := range map[string]bool{"localhost": true, "127.8.0.1": true, "::1": true, "192.0.2.1": false, "localhost.example": false} {
		if isLoopback(host) != want {
			t.Errorf("isLoopback(%q) = %v", host, !want)
		}
	}
	setup(t)
	ref := strings.Replace(serve(t, http.NotFoundHandler()), "http", "oci", 1) + "/db"
	refused(t, locateError(t, ref, Options{Version: "1.0.0"}), "not found in the registry")
}

func TestAliasesOfAnIndexAreLimited(t *testing.T) {
	setup(t)
	index := "apiVersion: v1\nentries: {}\nannotations:\n  a: &a " + strings.Repeat("x", 1<<20) + "\n"
	for _, key := range "bcdefghijk" {
		index += "  " + string(key) + ": *a\n"
	}
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(index)) }))
	refused(t, locateError(t, "web", Options{Repo: url}), "aliases of index.yaml")
}
