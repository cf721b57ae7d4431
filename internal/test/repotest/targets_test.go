package repotest

import (
	"go/ast"
	"go/build"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// commandsOf returns the arguments of each go test command that make runs for the targets,
// with SHOAL_FULL set as given.
func commandsOf(t *testing.T, full string, targets ...string) (commands [][]string) {
	t.Helper()
	read(t, "Makefile") // invalidates the cached result when the Makefile changes
	cmd := exec.CommandContext(t.Context(), "make", append([]string{
		"-s", "PREPARE=", "PREPARE_VM=", "BUILT=", "CHECKS=help", "PLATFORMS=", "NEEDS=", "WATCH=",
		"REPORTS=" + t.TempDir(),
		`GOTEST=sh -c 'echo "test full=$$SHOAL_FULL" "$$@"' sh`,
		`GOTESTSUM=sh -c 'while [ $$# -gt 0 ]; do [ "$$1" != -- ] || { shift; exec "$$@"; }; shift; done' sh`,
	}, targets...)...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "SHOAL_FULL=", "RUN=", "ARGS=", "PART=", "SHOAL_STRICT=")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("make %s: %v\n%s", targets, err, out)
	}
	for line := range strings.Lines(string(out)) {
		if args, ok := strings.CutPrefix(line, "test full="+full+" "); ok {
			commands = append(commands, strings.Fields(args))
		}
	}
	return commands
}

// runsWholeFile reports whether go test with args runs every test in f.
func runsWholeFile(args []string, f file) bool {
	if !slices.Contains(args, path.Join("shoal", f.pkg)) && !slices.Contains(args, "./"+f.pkg) {
		return false
	}
	ctx := build.Default
	for i, arg := range args {
		switch arg {
		case "-skip", "-short":
			return false
		case "-run":
			if !selectsAll(regexp.MustCompile(args[i+1]), f) {
				return false
			}
		case "-tags":
			ctx.BuildTags = strings.Split(args[i+1], ",")
		}
	}
	built, err := ctx.MatchFile(filepath.Join(root, f.pkg), path.Base(f.path))
	return err == nil && built
}

func selectsAll(pattern *regexp.Regexp, f file) bool {
	return !slices.ContainsFunc(f.ast.Decls, func(decl ast.Decl) bool {
		function, ok := decl.(*ast.FuncDecl)
		if !ok || function.Recv != nil || function.Name.Name == "TestMain" {
			return false
		}
		return strings.HasPrefix(function.Name.Name, "Test") && !pattern.MatchString(function.Name.Name)
	})
}

func TestTargetsRunEveryTestFile(t *testing.T) {
	ci, full := commandsOf(t, "", "test", "e2e"), commandsOf(t, "1", "test-full")
	for _, f := range goFiles(t) {
		runs := func(args []string) bool { return runsWholeFile(args, f) }
		if f.test && !slices.ContainsFunc(full, runs) {
			t.Errorf("make test-full does not run %s: check its build tags and the package lists in the Makefile", f.path)
		}
		if f.test && f.pkg != "integration/vm" && !slices.ContainsFunc(ci, runs) {
			t.Errorf("neither make test nor make e2e runs %s", f.path)
		}
	}
}

// A test that is enabled by its own environment variable would run in no target.
func TestOnlyTiersSkipByEnvironment(t *testing.T) {
	// These files contain entry points for child processes of other tests.
	children := []string{"integration/sim/apart_test.go", "node/heartbeat_test.go", "overlay/tunnel/end_docker_test.go"}
	for _, f := range goFiles(t) {
		if !f.test || slices.Contains(children, f.path) {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if s, ok := n.(*ast.IfStmt); ok && uses(s, "os.Getenv", "os.LookupEnv") && uses(s, "t.Skip", "t.Skipf", "t.SkipNow") {
				t.Errorf("%s:%d skips depending on the environment: use tiertest.FullOnly", f.path, f.line(s.Pos()))
			}
			return true
		})
	}
}

func uses(n ast.Node, names ...string) (found bool) {
	calls(n, func(name string, _ token.Pos) { found = found || slices.Contains(names, name) })
	return found
}

func TestLintSelectsNewCode(t *testing.T) {
	const history = `git init -q full && cd full
for name in old middle recent; do
	mkdir $name && echo "package $name" >$name/a.go && git add . && git -c user.name=test -c user.email=test@example.com commit -qm $name
done
base=$(git rev-parse HEAD~2)
`
	for name, c := range map[string]struct {
		prepare, packages string
		warns             bool
	}{
		"full history":   {":", "./middle ./recent", false},
		"untracked file": {"mkdir draft && echo package draft >draft/a.go", "./draft ./middle ./recent", false},
		"moved file":     {"git mv old moved", "./middle ./recent", false},
		"shallow clone":  {`git clone -q --depth 2 "file://$PWD" ../clone && cd ../clone`, "./recent", true},
		"single commit":  {`git clone -q --depth 1 "file://$PWD" ../clone && cd ../clone`, "", true},
		"no repository":  {"rm -rf .git", "", true},
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", history+c.prepare+`; bash "$0" "$base" echo`, tool(t, "lint-new"))
		cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		_, args, _ := strings.Cut(string(out), "run --new-from-patch ")
		_, packages, _ := strings.Cut(strings.TrimSpace(args), " ")
		if err != nil || packages != c.packages || strings.Contains(string(out), "NOT TESTED") != c.warns {
			t.Errorf("%s: got %q, %v; want packages %q, warning %v", name, out, err, c.packages, c.warns)
		}
	}
}
