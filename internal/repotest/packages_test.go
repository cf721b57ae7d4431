package repotest

import (
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/internal/tiertest"
)

// filesOf lists the files of the commit in a variable of the Makefile.
func filesOf(t *testing.T, variable string) []string {
	t.Helper()
	commit := regexp.MustCompile(`(?m)^` + variable + ` := (\w+)$`).FindStringSubmatch(read(t, "Makefile"))
	if commit == nil {
		t.Fatal("the Makefile does not set", variable)
	}
	cmd := exec.CommandContext(t.Context(), "git", "ls-tree", "-r", "-z", "--name-only", commit[1])
	cmd.Dir = root
	out, err := cmd.Output()
	if err != nil {
		_, _ = os.Stat(filepath.Join(root, ".git/shallow")) // invalidates the cached result when the history arrives
		tiertest.Unavailable(t, fmt.Errorf("list the files of commit %.7s: %w; run git fetch --unshallow", commit[1], err))
	}
	return strings.Split(string(out), "\x00")
}

// Other programs can import a released package, so all its exported names must then stay.
func TestNewPackagesAreInternal(t *testing.T) {
	for _, pkg := range newPublicPackages(goFiles(t), filesOf(t, "RELEASE")) {
		t.Errorf("package %s is new since the last release, and other programs could import it. Move it to %s, or below api/ if it is meant for them.",
			pkg, path.Join(path.Dir(pkg), "internal", path.Base(pkg)))
	}
}

// newPublicPackages returns the importable packages outside api that had no source among the released files.
func newPublicPackages(files []file, releasedFiles []string) (packages []string) {
	released := map[string]bool{}
	for _, name := range releasedFiles {
		if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			released[path.Dir(name)] = true
		}
	}
	for _, f := range files {
		isInternal := slices.Contains(strings.Split(f.pkg, "/"), "internal")
		hasLibraryCode := !f.test && f.ast.Name.Name != "main" && len(f.ast.Decls) > 0
		isAllowed := isInternal || within(f.pkg, "api") || released[f.pkg]
		if hasLibraryCode && !isAllowed && !slices.Contains(packages, f.pkg) {
			packages = append(packages, f.pkg)
		}
	}
	return packages
}

func TestWhichPackagesAreNewAndPublic(t *testing.T) {
	const library = "package p; var X int"
	released := []string{"worker/worker.go", "docs/page.md", "checks/a_test.go"}
	for name, c := range map[string]struct {
		source  string
		refused bool
	}{
		"worker/new.go":              {library, false},
		"worker/extra/a.go":          {library, true},
		"docs/a.go":                  {library, true},
		"checks/a.go":                {library, true},
		"apis/a.go":                  {library, true},
		"worker/internals/a.go":      {library, true},
		"api/extra/a.go":             {library, false},
		"worker/internal/extra/a.go": {library, false},
		"tool/main.go":               {"package main; func main() {}", false},
		"scenario/a_test.go":         {library, false},
		"scenario/doc.go":            {"package scenario", false},
	} {
		parsed, err := parser.ParseFile(token.NewFileSet(), name, c.source, 0)
		if err != nil {
			t.Fatal(err)
		}
		f := file{pkg: path.Dir(name), test: strings.HasSuffix(name, "_test.go"), ast: parsed}
		if got := newPublicPackages([]file{f}, released); (len(got) > 0) != c.refused {
			t.Errorf("%s: refused %v, want %t", name, got, c.refused)
		}
	}
}
