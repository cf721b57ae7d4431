package helperproc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	if os.Args[0] != "confined" {
		m.Run()
		return
	}
	if Confine(os.Args[2]) != nil {
		return // without output
	}
	if os.Args[1] == "hang" {
		<-time.After(time.Minute)
	}
	name, _ := io.ReadAll(os.Stdin)
	_, errFile := os.Stat(string(name))
	entries, _ := os.ReadDir("/")
	_, errTemporary := os.MkdirTemp("", "")
	fmt.Print(os.Geteuid(), len(entries), os.Environ(), errors.Is(errFile, os.ErrNotExist), errTemporary)
}

func TestAConfinedHelperHasNothingOfTheHost(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("chroot needs root")
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	output, err := RunConfined(t.Context(), "confined", "report", []byte(file))
	if want := "65534 0 [TMPDIR=/] true <nil>"; err != nil || string(output) != want {
		t.Errorf("got %q, %v; want %q", output, err, want)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := RunConfined(ctx, "confined", "hang", nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a helper that hangs: %v", err)
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("%v was not removed", left)
	}
}
