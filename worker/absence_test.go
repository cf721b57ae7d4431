package worker

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestWasLongAbsent(t *testing.T) {
	dir := t.TempDir()
	if wasLongAbsent(dir, time.Now()) {
		t.Error("a node of an earlier version counts as absent")
	}
	if err := os.WriteFile(filepath.Join(dir, lastRunFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for off, want := range map[time.Duration]bool{-48 * time.Hour: false, 23 * time.Hour: false, 25 * time.Hour: true} {
		if got := wasLongAbsent(dir, time.Now().Add(off)); got != want {
			t.Errorf("after %s: got %t", off, got)
		}
	}
}
