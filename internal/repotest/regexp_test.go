package repotest

import (
	"go/ast"
	"go/types"
	"slices"
	"testing"
)

func TestConstantPatternsAreCompiledOnce(t *testing.T) {
	exempt := filesOf(t, "LINT_BASE")
	for _, f := range goFiles(t) {
		if f.test || slices.Contains(exempt, f.path) {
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
