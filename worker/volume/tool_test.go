package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/core/volumerpc"
)

func TestErrorNamesAProgramThatIsMissingOrTooOld(t *testing.T) {
	for _, c := range []struct{ program, argument, prints, want string }{
		{"rsync", "--version", "rsync  version 3.1.2  protocol version 31", "; this node has rsync 3.1.2, upgrade it to 3.1.3 or later"},
		{"rsync", "--version", "rsync  version 3.1.3  protocol version 31", ""},
		{"restic", "version", "restic 0.9.6 compiled with go1.12.12", "; this node has restic 0.9.6, upgrade it to 0.14 or later"},
		{"restic", "version", "restic 0.14.0 compiled with go1.19.8", ""},
		{"restic", "version", "restic unknown", ""},
		{"mkfs.xfs", "-V", "mkfs.xfs version 3.1.9", "; this node has xfsprogs 3.1.9, upgrade it to 3.2.3 or later"},
		{"xfs_growfs", "-V", "xfs_growfs version 6.13.0", ""},
	} {
		bin := t.TempDir()
		t.Setenv("PATH", bin)
		script := fmt.Sprintf("#!/bin/sh\n[ \"$1\" != %s ] || { echo %q; exit; }\necho no >&2; exit 3", c.argument, c.prints)
		if err := os.WriteFile(filepath.Join(bin, c.program), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		isOldRestic := c.program == "restic" && c.want != ""
		if found := new(Agent).Findings(t.Context()); len(found) > 0 != isOldRestic {
			t.Errorf("%s: doctor finds %v", c.prints, found)
		}
		err := run(t.Context(), c.program, "work")
		if want := c.program + ": exit status 3: no" + c.want; exitCode(err) != 3 || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if err := run(t.Context(), "restic"); err == nil || !strings.Contains(err.Error(), "install the package restic") {
		t.Errorf("without restic: %v", err)
	}
}

func TestPackagesAndManualNameTheMinimumVersions(t *testing.T) {
	packaging, err := os.ReadFile("../../packaging/nfpm.yaml")
	if err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile("../../docs/requirements.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, pkg := range []string{volumerpc.Rsync, volumerpc.Restic, volumerpc.XFSProgs} {
		version, _ := minimumVersion(pkg)
		for _, want := range []string{pkg + " (>= " + version + ")", pkg + " >= " + version} { // deb, rpm
			if !strings.Contains(string(packaging), want) {
				t.Errorf("nfpm.yaml lacks %q", want)
			}
		}
		_, rest, _ := strings.Cut(string(manual), "| `"+pkg+"` |")
		if row, _, _ := strings.Cut(rest, "\n"); !strings.Contains(row, "| "+version+" or later |") {
			t.Errorf("the manual says of %s: %q, want %s", pkg, row, version)
		}
	}
}
