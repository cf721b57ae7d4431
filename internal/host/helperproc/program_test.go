package helperproc

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestHelpersShareOneCopyOfTheProgram(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, copyPrefix+"of-another-version"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	own, err := os.Stat(self)
	if err != nil {
		t.Fatal(err)
	}
	var programs []os.FileInfo
	for _, name := range []string{"first", "second"} {
		// It repeats a test until it is killed.
		cmd, err := Start(name, dir, []string{"-test.run=TestHelperCannotGainPrivileges", "-test.count=10000"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		program, err := os.Stat(fmt.Sprintf("/proc/%d/exe", cmd.Process.Pid))
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if err != nil {
			t.Fatal(err)
		}
		programs = append(programs, program)
	}
	if !os.SameFile(programs[0], programs[1]) || os.SameFile(programs[0], own) {
		t.Error("the helpers do not run one copy of the program")
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("the directory has %v, want only that copy", left)
	}
}
