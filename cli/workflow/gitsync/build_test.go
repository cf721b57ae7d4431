package gitsync

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/api/imagespec"
	"shoal/cli/load/build"
	"shoal/cli/localfile"
)

func TestWhichBuildsASourceRefuses(t *testing.T) {
	outside, dir := t.TempDir(), t.TempDir()
	errs := []error{os.Symlink(outside, filepath.Join(dir, "link")), os.Symlink("web", filepath.Join(dir, "alias"))}
	for name, text := range map[string]string{
		"web/Dockerfile": "FROM a", "lfs/Dockerfile": "FROM a", "lfs/model": localfile.LFSPointer + "00\n", "vendored/Dockerfile": "FROM a",
		"ignores/Dockerfile": "FROM a", "ignores/model": localfile.LFSPointer + "00\n", "ignores/.dockerignore": "model\nlib\n",
	} {
		file := filepath.Join(dir, name)
		errs = append(errs, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600))
	}
	if err := errors.Join(append(errs, os.WriteFile(filepath.Join(outside, "Dockerfile"), nil, 0o600))...); err != nil {
		t.Fatal(err)
	}
	d := &digester{dir: dir, out: io.Discard, builds: true, submodules: []string{"vendored/lib", "ignores/lib"}}
	for _, c := range []struct{ context, dockerfile, want string }{
		{"web", "", ""},
		{"alias", "", ""},
		{"ignores", "../web/Dockerfile", ""},
		{"..", "", "outside the repository"},
		{"link", "", "outside the repository"},
		{"web", "../link/Dockerfile", "outside the repository"},
		{"web", filepath.Join(outside, "Dockerfile"), "outside the repository"},
		{"web", "Missing", "no such file"},
		{"lfs", "", "model in Git LFS"},
		{"vendored", "", "submodule vendored/lib"},
	} {
		err := d.addBuild("shop", build.Image{Service: "web", Name: "shop-web", Context: filepath.Join(dir, c.context), Dockerfile: c.dockerfile})
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s with %q: %v, want %q", c.context, c.dockerfile, err, c.want)
		}
	}
}

func TestAFailedBuildKeepsItsLastLines(t *testing.T) {
	failure := imagespec.BuildFailure{Message: strings.Repeat("RUN ", 500)}
	for i := range 20 {
		failure.Output = append(failure.Output, fmt.Sprint(i, " ", strings.Repeat("x", 1000)))
	}
	const storedBytes = 2000
	if text := shorten(failure).Error(); len(text) > storedBytes-100 || !strings.Contains(text, "\n  19 x") {
		t.Errorf("%d bytes:\n%s", len(text), text)
	}
}
