package repotest

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// Such methods are compiled for every kind in every package that uses a View, which doubles the time of a build.
func TestTablesOfTheStateHaveNoMethods(t *testing.T) {
	for _, f := range goFiles(t) {
		for _, decl := range f.ast.Decls {
			method, isFunction := decl.(*ast.FuncDecl)
			if f.pkg != "raftstore/state" || !isFunction || method.Recv == nil {
				continue
			}
			receiver := strings.TrimPrefix(types.ExprString(method.Recv.List[0].Type), "*")
			if strings.HasPrefix(receiver, "table[") || strings.HasPrefix(receiver, "index[") {
				t.Errorf("%s:%d: make %s a function, or a method of tableOps", f.path, f.line(method.Pos()), method.Name)
			}
		}
	}
}
