package source

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/cli/cli/config"
)

// setup isolates a test from the user's configuration, and makes a new directory current.
func setup(t *testing.T) {
	t.Helper()
	home := t.TempDir()
	for name, value := range map[string]string{
		"HOME": home, "XDG_CONFIG_HOME": home, "XDG_CACHE_HOME": home, "DOCKER_CONFIG": home,
		"HELM_REPOSITORY_CONFIG": "", "HELM_REPOSITORY_CACHE": "", "GNUPGHOME": "", "SOURCE_DATE_EPOCH": "",
	} {
		t.Setenv(name, value)
	}
	config.SetDir(home)
	t.Chdir(t.TempDir())
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func refused(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "helm ") {
		t.Errorf("got error %v, want %q and no helm command", err, want)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	ok(t, err)
	return string(data)
}

// writeChart writes a chart in the directory name. Each dependency is a YAML flow mapping without braces.
func writeChart(t *testing.T, name, version string, dependencies ...string) {
	t.Helper()
	text := "apiVersion: v2\nname: " + name + "\nversion: " + version + "\ndescription: The " + name + " chart\ndependencies:\n"
	for _, d := range dependencies {
		text += "- {" + d + "}\n"
	}
	ok(t, writeFile(filepath.Join(name, "Chart.yaml"), []byte(text)))
	ok(t, writeFile(filepath.Join(name, "values.yaml"), []byte("version: "+version+"\n")))
}

// publish adds versions of a chart to the repository in the directory "public".
func publish(t *testing.T, name string, signer *Signer, versions ...string) {
	t.Helper()
	for _, version := range versions {
		writeChart(t, name, version)
		_, err := Package(name, PackageOptions{Destination: "public", Signer: signer})
		ok(t, err)
	}
	ok(t, WriteIndex("public", "", "", false))
}

func publicFiles() http.Handler { return http.FileServer(http.Dir("public")) }

func serve(t *testing.T, handler http.Handler) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// snapshot returns the files and directories below dir.
func snapshot(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	ok(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if files[path] = ""; err == nil && !entry.IsDir() {
			files[path] = read(t, path)
		}
		return err
	}))
	return files
}

// locatedVersion returns the version of the chart that ref names.
func locatedVersion(t *testing.T, ref string, o Options) (string, error) {
	t.Helper()
	l, err := Locate(t.Context(), ref, o)
	if err != nil {
		return "", err
	}
	defer l.Close()
	c, err := load(l.Path)
	ok(t, err)
	return c.Metadata.Version, nil
}

func locateError(t *testing.T, ref string, o Options) error {
	t.Helper()
	_, err := locatedVersion(t, ref, o)
	return err
}
