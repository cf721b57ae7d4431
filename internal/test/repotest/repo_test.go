package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// root is the top of the repository, as seen from this package.
const root = "../../.."

// file is one Go file of this module.
type file struct {
	path string // from the root, with slashes
	pkg  string // its directory, "." for the root
	test bool
	ast  *ast.File
	fset *token.FileSet
}

// parsedFiles is shared by the tests, none of which is parallel.
var parsedFiles []file

// goFiles parses all Go files of the module, those behind build tags too.
func goFiles(t *testing.T) []file {
	t.Helper()
	if parsedFiles != nil {
		return parsedFiles
	}
	var files []file
	fset := token.NewFileSet()
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if skipDir(path, d.Name()) {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(path, ".go") || d.Name() == "deps_tmp.go" {
			return nil
		}
		parsed, err := parser.ParseFile(fset, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		rel = filepath.ToSlash(rel)
		files = append(files, file{
			path: rel, pkg: filepath.ToSlash(filepath.Dir(rel)), test: strings.HasSuffix(rel, "_test.go"),
			ast: parsed, fset: fset,
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(files) < 10 {
		t.Fatalf("only %d Go files found from %s", len(files), root)
	}
	parsedFiles = files
	return files
}

// skipDir leaves out what is not code of this module.
func skipDir(path, name string) bool {
	if name == "testdata" || name == "bin" || (strings.HasPrefix(name, ".") && path != root && name != "..") {
		return true
	}
	_, err := os.Stat(filepath.Join(path, "go.mod"))
	return err == nil && path != root
}

// imports are the paths that the file imports.
func (f file) imports(t *testing.T) []string {
	t.Helper()
	var paths []string
	for _, spec := range f.ast.Imports {
		path, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	return paths
}

func (f file) line(pos token.Pos) int { return f.fset.Position(pos).Line }

// calls visits every selector of a package's name below n, such as
// time.Sleep, with its position.
func calls(n ast.Node, visit func(name string, pos token.Pos)) {
	ast.Inspect(n, func(n ast.Node) bool {
		if sel, ok := n.(*ast.SelectorExpr); ok {
			if pkg, ok := sel.X.(*ast.Ident); ok {
				visit(pkg.Name+"."+sel.Sel.Name, sel.Pos())
			}
		}
		return true
	})
}

// tracked are the files that git knows, from the root.
func tracked(t *testing.T) []string {
	t.Helper()
	cmd := exec.Command("git", "ls-files", "-z")
	cmd.Dir = root
	out, err := cmd.Output()
	if err != nil {
		t.Skipf("not a git checkout: %v", err)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
