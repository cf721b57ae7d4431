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
	text, err := os.ReadFile(list)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return true, err
	}
	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, "#", `\#`, "!", `\!`)
	pattern := escape.Replace(filepath.Base(file))
	if slices.Contains(strings.Split(string(text), "\n"), pattern) {
		return true, nil
	}
	if err := os.MkdirAll(filepath.Dir(list), 0o750); err != nil {
		return true, err
	}
	return true, os.WriteFile(list, append(text, "\n"+pattern+"\n"...), 0o600)
}
