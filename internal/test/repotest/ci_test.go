package repotest

import (
	"fmt"
	"go/ast"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// tool returns the absolute path of a script in internal/tools.
func tool(t *testing.T, name string) string {
	t.Helper()
	read(t, "internal/tools/"+name) // invalidates the cached result when the script changes
	path, err := filepath.Abs(filepath.Join(root, "internal/tools", name))
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// shell runs a script in an empty directory, without the variables of make.
func shell(t *testing.T, script string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", append([]string{"-ec", script, "bash"}, args...)...)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

const shallowClone = `git init -q full
for n in 1 2; do git -C full -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m $n; done
release=$(git -C full rev-parse HEAD~)
git clone -q --depth 1 "file://$PWD/full" clone
cd clone
`

func TestChecksWithoutHistoryFailOnlyInCI(t *testing.T) {
	for _, name := range []string{"lint-new", "api-check", "build-release"} {
		for _, strict := range []string{"", "1"} {
			out, err := shell(t, shallowClone+`SHOAL_STRICT=$2 bash "$1" $release true`, tool(t, name), strict)
			if (err != nil) != (strict != "") || !strings.Contains(out, "NOT TESTED") {
				t.Errorf("%s with SHOAL_STRICT=%s: %v\n%s", name, strict, err, out)
			}
		}
	}
}

func TestCIRefusesToStart(t *testing.T) {
	const script = shallowClone + `mkdir .ci; echo "$1" >.ci/run; echo 'E2E_PARTS := network' >Makefile; bash .ci/run "$2"`
	for part, want := range map[string]string{"network": "git fetch --unshallow", "net": "choose among test lint e2e network"} {
		if out, err := shell(t, script, read(t, ".ci/run"), part); err == nil || !strings.Contains(out, want) {
			t.Errorf("part %s: got %q, %v; want %q", part, out, err, want)
		}
	}
}

func TestWorkflowRunsEveryPackageOfCI(t *testing.T) {
	matrix := regexp.MustCompile(`part: \[test, lint, (.*)\]`).FindStringSubmatch(read(t, ".github/workflows/ci.yml"))
	if matrix == nil {
		t.Fatal("ci.yml does not run the parts test and lint")
	}
	inParts := slices.Concat(commandsOf(t, "", "e2e", "PART="+strings.ReplaceAll(matrix[1], ",", ""))...)
	for _, arg := range slices.Concat(commandsOf(t, "", "e2e")...) {
		if !slices.Contains(inParts, arg) {
			t.Errorf("no part in ci.yml runs %s", arg)
		}
	}
}

// This finds in seconds what make e2e would report only after its run.
func TestListOfSkipsIsCurrent(t *testing.T) {
	list := read(t, ".ci/skips")
	exists := map[string]bool{}
	for _, f := range goFiles(t) {
		for _, decl := range f.ast.Decls {
			function, isFunction := decl.(*ast.FuncDecl)
			if !isFunction || !strings.HasPrefix(function.Name.Name, "Test") || f.pkg == "integration/vm" {
				continue
			}
			entry := fmt.Sprintf("\t%s %s", f.pkg, function.Name.Name)
			exists[entry] = true
			if !runsInCI(function) && !strings.Contains(list, entry+"\n") {
				t.Errorf("add this slow test to .ci/skips, or make it fast enough for CI:\n%s", entry)
			}
		}
	}
	for _, entry := range regexp.MustCompile(`(?m)^\t\S+ Test\w+`).FindAllString(list, -1) {
		if !exists[entry] {
			t.Errorf("remove this test from .ci/skips, because it does not exist:\n%s", entry)
		}
	}
}
