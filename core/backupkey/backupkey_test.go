package backupkey

import (
	"bytes"
	"testing"

	"github.com/containerd/errdefs"
)

func TestBackupKeyIsReadAsWritten(t *testing.T) {
	key := New()
	text := Text(key)
	if got, err := Parse(text + "\n"); err != nil || !bytes.Equal(got, key) {
		t.Errorf("Parse = %x, %v, want %x", got, err, key)
	}
	for _, bad := range []string{"", text[1:], text[:len(text)-1], text + "A", "SHMTKN-1-" + text[len(prefix):]} {
		if _, err := Parse(bad); !errdefs.IsInvalidArgument(err) {
			t.Errorf("Parse of %d characters = %v", len(bad), err)
		}
	}
}
