package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMissingModuleIsLoaded(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	absent, present := func(string) string { return "" }, func(string) string { return "1" }
	if err := loadModules(t.Context(), present); err != nil {
		t.Errorf("a loaded module needs no modprobe: %v", err)
	}
	if err := loadModules(t.Context(), absent); err == nil || !strings.Contains(err.Error(), "modprobe br_netfilter") || afterLoading(t.Context(), absent)(bridgeFilterSetting) != "" {
		t.Errorf("without modprobe: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "modprobe"), []byte("#!/bin/sh\necho \"$@\" >>\"$0.calls\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	setting, err := afterLoading(t.Context(), absent)(bridgeFilterSetting), loadModules(t.Context(), absent)
	if calls, _ := os.ReadFile(filepath.Join(dir, "modprobe.calls")); setting != "1" || err != nil || string(calls) != "--dry-run br_netfilter\nbr_netfilter\n" {
		t.Errorf("setting %q, error %v, calls %q", setting, err, calls)
	}
}
