package ca

import (
	"bytes"
	"testing"

	"github.com/containerd/errdefs"
)

func TestBackupKeyIsReadAsWritten(t *testing.T) {
	key := NewBackupKey()
	text := BackupKeyText(key)
	if got, err := ParseBackupKey(text + "\n"); err != nil || !bytes.Equal(got, key) {
		t.Errorf("ParseBackupKey = %x, %v, want %x", got, err, key)
	}
	for _, bad := range []string{"", text[1:], text[:len(text)-1], text + "A", "SHMTKN-1-" + text[len(backupKeyPrefix):]} {
		if _, err := ParseBackupKey(bad); !errdefs.IsInvalidArgument(err) {
			t.Errorf("ParseBackupKey of %d characters = %v", len(bad), err)
		}
	}
}
