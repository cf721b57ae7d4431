package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/stackspec"
)

// FuzzVariables: a file of variables is read, or refused without a word of what
// is in it: it may be a password.
func FuzzVariables(f *testing.F) {
	for _, text := range []string{"A=1\nB=${A:-x}\n", "export A='b c' # d\n", "A=\"x\\n${HOME}\"\n", "=\n", "A", "A=$(x)\n", "\xff=1"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		file := filepath.Join(t.TempDir(), ".env")
		if err := os.WriteFile(file, append([]byte("PASSWORD=hunter2\n"), text...), 0o600); err != nil {
			t.Fatal(err)
		}
		found, err := new(input).readVariables(types.Mapping{"HOME": "/root"}, []string{file}, stackspec.FromFile)
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Fatalf("it tells the password: %v", err)
		}
		again, errAgain := new(input).readVariables(types.Mapping{"HOME": "/root"}, []string{file}, stackspec.FromFile)
		if (err == nil) != (errAgain == nil) || len(found) != len(again) {
			t.Fatalf("read twice: %v %v, %v %v", found, err, again, errAgain)
		}
	})
}
