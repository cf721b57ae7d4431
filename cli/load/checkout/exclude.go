package checkout

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Exclude makes the checkout around a file ignore all files of that name, without a change to the working tree.
// It reports whether there is a checkout.
func Exclude(file string) (isInCheckout bool, _ error) {
	root := rootOf(resolved(file))
	if root == "" {
		return false, nil
	}
	_, common, err := gitDirectories(root)
	if err != nil {
		return true, err
	}
	list := filepath.Join(common, "info", "exclude")
	if err := os.MkdirAll(filepath.Dir(list), 0o750); err != nil {
		return true, err
	}
	return true, addPattern(list, filepath.Base(file))
}

// ExcludeFromBuilds adds a file to the .dockerignore beside it, if its directory is the context of a build. It reports whether it is.
func ExcludeFromBuilds(file string) (isInContext bool, _ error) {
	dir := filepath.Dir(file)
	entries, err := os.ReadDir(dir)
	marksContext := func(e fs.DirEntry) bool {
		return e.Name() == ".dockerignore" || strings.Contains(e.Name(), "Dockerfile")
	}
	if !slices.ContainsFunc(entries, marksContext) {
		return false, err
	}
	return true, addPattern(filepath.Join(dir, ".dockerignore"), filepath.Base(file))
}

// addPattern appends a file's name to an ignore file, unless that has it.
func addPattern(list, name string) error {
	text, err := os.ReadFile(list)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, "#", `\#`, "!", `\!`)
	pattern := escape.Replace(name)
	if slices.Contains(strings.Split(string(text), "\n"), pattern) {
		return nil
	}
	return os.WriteFile(list, append(text, "\n"+pattern+"\n"...), 0o644) //nolint:gosec // whoever builds the project reads it
}
