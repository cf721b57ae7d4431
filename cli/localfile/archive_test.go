package localfile

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"shoal/api/volumespec"
)

func TestArchiveLeavesOutTheRecoveryFile(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"index.html": "public", volumespec.RecoveryFileName: "hunter2"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	archive, err := Archive(dir, "root", MaxSize)
	if err != nil || !bytes.Contains(archive, []byte("public")) || bytes.Contains(archive, []byte("hunter2")) {
		t.Errorf("got %q, %v", bytes.ReplaceAll(archive, []byte{0}, nil), err)
	}
}
