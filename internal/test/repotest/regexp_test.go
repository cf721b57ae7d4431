package repotest

import (
	"fmt"
	"go/ast"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/internal/test/tiertest"
)

func TestConstantPatternsAreCompiledOnce(t *testing.T) {
	added := filesSince(t, "LINT_BASE")
	for _, f := range goFiles(t) {
		if f.test || !slices.Contains(added, f.path) {
			continue
		}
		for _, decl := range f.ast.Decls {
			_, isFunction := decl.(*ast.FuncDecl)
			ast.Inspect(decl, func(n ast.Node) bool {
				if compilesLiteral(n) {
					t.Errorf("%s:%d compiles a constant pattern on every call: use a package variable", f.path, f.line(n.Pos()))
				}
				return isFunction
			})
		}
	}
}

func compilesLiteral(n ast.Node) bool {
	call, isCall := n.(*ast.CallExpr)
	if !isCall || len(call.Args) == 0 || !isLiteral(call.Args[0]) {
		return false
	}
	return slices.Contains([]string{"regexp.MustCompile", "regexp.Compile", "regexp.MatchString", "regexp.Match"}, types.ExprString(call.Fun))
}

func isLiteral(e ast.Expr) bool {
	if sum, isSum := e.(*ast.BinaryExpr); isSum {
		return isLiteral(sum.X) && isLiteral(sum.Y)
	}
	_, isBasic := e.(*ast.BasicLit)
	return isBasic
}

// filesSince lists the files that were added since the commit in a variable of the Makefile, and not just moved.
func filesSince(t *testing.T, variable string) []string {
	t.Helper()
	commit := regexp.MustCompile(`(?m)^` + variable + ` := (\w+)$`).FindStringSubmatch(read(t, "Makefile"))
	if commit == nil {
		t.Fatal("the Makefile does not set", variable)
	}
	cmd := exec.CommandContext(t.Context(), "git", "diff", "-z", "--name-only", "--find-renames=30%", "-l0", "--diff-filter=A", commit[1], "--", "*.go")
	cmd.Dir = root
	out, err := cmd.Output()
	if err != nil {
		_, _ = os.Stat(filepath.Join(root, ".git/shallow")) // invalidates the cached result when the history arrives
		tiertest.Unavailable(t, fmt.Errorf("compare with commit %.7s: %w; run git fetch --unshallow", commit[1], err))
	}
	return strings.Split(string(out), "\x00")
}
