package repotest

import (
	"go/ast"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// tableRows returns the cells of the table under a heading, without the header.
func tableRows(t *testing.T, path, heading string) (rows [][]string) {
	t.Helper()
	_, section, _ := strings.Cut(read(t, path), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for line := range strings.Lines(section) {
		if strings.HasPrefix(line, "|") {
			rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
		}
	}
	if len(rows) < 3 {
		t.Fatalf("%s has no table under %q", path, heading)
	}
	return rows[2:]
}

// functions are those of one package's engine tests, by name.
type functions map[string]*ast.FuncDecl

// subtest returns the function that parent runs under a name, or nil.
func (all functions) subtest(parent *ast.FuncDecl, name string) (found *ast.FuncDecl) {
	match := func(key, value ast.Expr) {
		literal, isLiteral := key.(*ast.BasicLit)
		if !isLiteral || literal.Value != strconv.Quote(name) {
			return
		}
		switch value := value.(type) {
		case *ast.Ident:
			found = all[value.Name]
		case *ast.SelectorExpr:
			found = all[value.Sel.Name]
		case *ast.FuncLit:
			found = &ast.FuncDecl{Body: value.Body}
		}
	}
	ast.Inspect(parent, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.KeyValueExpr:
			match(n.Key, n.Value)
		case *ast.CallExpr:
			if last := len(n.Args) - 1; last > 0 {
				match(n.Args[last-1], n.Args[last])
			}
		}
		return true
	})
	return found
}

// runsInCI reports whether a test exists and does not call tiertest.FullOnly unconditionally.
func runsInCI(f *ast.FuncDecl) bool {
	return f != nil && !slices.ContainsFunc(f.Body.List, func(s ast.Stmt) bool {
		statement, isExpression := s.(*ast.ExprStmt)
		if !isExpression {
			return false
		}
		call, isCall := statement.X.(*ast.CallExpr)
		return isCall && uses(call.Fun, "tiertest.FullOnly")
	})
}

func TestEveryCapabilityHasAScenarioInCI(t *testing.T) {
	packages := map[string]functions{}
	for _, f := range goFiles(t) {
		if !strings.HasSuffix(f.path, "_docker_test.go") {
			continue
		}
		if packages[f.pkg] == nil {
			packages[f.pkg] = functions{}
		}
		for _, decl := range f.ast.Decls {
			if function, ok := decl.(*ast.FuncDecl); ok {
				packages[f.pkg][function.Name.Name] = function
			}
		}
	}
	covered := map[string]bool{}
	for _, row := range tableRows(t, "docs/contributing/testing.md", "Scenarios") {
		capability, all := row[0], packages["integration/"+strings.Trim(row[1], "`")]
		for _, name := range regexp.MustCompile("`(Test\\w+)(?:/(\\w+))?`").FindAllStringSubmatch(row[2], -1) {
			test := all[name[1]]
			if runsInCI(test) && name[2] != "" {
				test = all.subtest(test, name[2])
			}
			if !runsInCI(test) {
				t.Errorf("%s: %s is not a test of package %s that runs in CI", capability, name[0], row[1])
			}
			covered[capability] = true
		}
	}
	for _, row := range tableRows(t, "README.md", "Comparison") {
		if !covered[row[0]] {
			t.Errorf("docs/contributing/testing.md lists no scenario for %q of the README", row[0])
		}
	}
}
