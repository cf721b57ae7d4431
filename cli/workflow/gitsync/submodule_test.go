package gitsync

import (
	"path/filepath"
	"testing"

	"shoal/cli/load/problem"
)

func TestMountsOfSubmodulesAreRefused(t *testing.T) {
	dir := t.TempDir()
	for source, isRefused := range map[string]bool{"site/theme": true, "site/theme/a.css": true, "site": true, ".": true, "site/themes": false, "..": false} {
		if err := checkSubmodules(dir, []string{"site/theme"}, []problem.MountGap{{Source: filepath.Join(dir, source)}}); (err != nil) != isRefused {
			t.Errorf("a mount of %s: %v", source, err)
		}
	}
}
