package statedir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/net/pki"
)

func TestDataKeyIsOpenedByItsUnlockKeyOnly(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data.key")
	key, err := MakeDataKey(path)
	if err != nil {
		t.Fatal(err)
	}
	first, second := pki.NewDataKey(), pki.NewDataKey()
	for _, unlockKey := range [][]byte{nil, first, second, nil} {
		if err := WriteDataKey(path, key, unlockKey); err != nil {
			t.Fatal(err)
		}
		got, locked, err := LoadDataKey(path, unlockKey)
		if !bytes.Equal(got, key) || locked != (unlockKey != nil) || err != nil {
			t.Errorf("with the right key: locked %v, err %v", locked, err)
		}
		if unlockKey == nil {
			continue
		}
		if got, _, err := LoadDataKey(path, pki.NewDataKey()); got != nil || !errors.Is(err, ErrWrongKey) {
			t.Errorf("with a wrong key: %x, err %v", got, err)
		}
		if got, _, err := LoadDataKey(path, nil); got != nil || !errors.Is(err, ErrLocked) {
			t.Errorf("without a key: %x, err %v", got, err)
		}
		if data, err := os.ReadFile(path); err != nil || bytes.Contains(data, key) {
			t.Errorf("the key is on disk in the clear, err %v", err)
		}
	}
}

func TestUnlockKeyText(t *testing.T) {
	key := pki.NewDataKey()
	text := pki.UnlockKeyText(key)
	if got, err := pki.ParseUnlockKey(" " + text + "\n"); !bytes.Equal(got, key) || err != nil {
		t.Errorf("%s: %x, err %v", text, got, err)
	}
	for _, bad := range []string{"", text[:20], "SWMKEY-1-" + text[9:], text + "A", text[9:]} {
		if got, err := pki.ParseUnlockKey(bad); err == nil {
			t.Errorf("%q: %x", bad, got)
		}
	}
}

func TestADataKeyWithoutAHeaderIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data.key")
	if err := os.WriteFile(path, pki.NewDataKey(), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := LoadDataKey(path, nil); err == nil || !strings.Contains(err.Error(), "no header") {
		t.Errorf("got %v, want an error about the header", err)
	}
}
