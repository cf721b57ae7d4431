package volume

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"github.com/docker/docker/api/types/versions"

	"shoal/api"
	"shoal/core/volumerpc"
)

// minimumVersion returns the oldest supported version of a package, or "", and the argument
// with which its programs print their version. packaging/nfpm.yaml and the manual repeat it.
func minimumVersion(pkg string) (version, argument string) {
	switch pkg {
	case volumerpc.Rsync:
		return "3.1.3", "--version" // compares nanoseconds with --modify-window=-1
	case volumerpc.Restic:
		return "0.14", "version" // reads the repository format that later versions create
	case volumerpc.XFSProgs:
		return "3.2.3", "-V" // creates the V5 format by default; Linux has deprecated V4
	}
	return "", ""
}

var versionNumber = regexp.MustCompile(`\d+\.\d+\.\d+`)

// versionHint returns a suffix for the error of a program that is too old, or "". An old
// program is not refused beforehand, because it does much of its work correctly.
func (c *command) versionHint() string {
	pkg := packageOf(filepath.Base(c.Path))
	minimum, _ := minimumVersion(pkg)
	if minimum == "" {
		return ""
	}
	have := programVersion(c.ctx, c.Path)
	if have == "" || !versions.LessThan(have, minimum) {
		return ""
	}
	return fmt.Sprintf("; this node has %s %s, upgrade it to %s or later", pkg, have, minimum)
}

// Findings reports a restic that cannot open the repositories which other nodes create.
func (a *Agent) Findings(ctx context.Context) []api.Finding {
	path, err := findTool(volumerpc.Restic)
	if err != nil {
		return nil // it is optional
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the leader waits 5 s for all checks
	defer cancel()
	minimum, _ := minimumVersion(volumerpc.Restic)
	have := programVersion(ctx, path)
	if have == "" || !versions.LessThan(have, minimum) {
		return nil
	}
	return []api.Finding{{
		Check: "backups", Level: api.Warn,
		Detail: fmt.Sprintf("restic %s cannot open repositories that %s or later has created", have, minimum),
		Remedy: "install a binary from https://github.com/restic/restic/releases as /usr/local/bin/restic",
	}}
}

// programVersion returns the version of a program that minimumVersion knows, or "".
func programVersion(ctx context.Context, path string) string {
	_, argument := minimumVersion(packageOf(filepath.Base(path)))
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	out, _ := exec.CommandContext(ctx, path, argument).Output() // no output means no version
	return string(versionNumber.Find(out))
}
