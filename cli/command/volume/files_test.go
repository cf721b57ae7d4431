package volume

import (
	"os"
	"testing"
)

func TestModesLookAsInLs(t *testing.T) {
	for want, mode := range map[string]os.FileMode{
		"-rw-r--r--": 0o644,
		"-rwSr--r--": os.ModeSetuid | 0o644,
		"lrwxrwxrwx": os.ModeSymlink | 0o777,
		"drwxrwsrwt": os.ModeDir | os.ModeSetgid | os.ModeSticky | 0o777,
	} {
		if got := modeText(mode); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
