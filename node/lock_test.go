package node

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/pki"
)

func TestDataKeyIsOpenedByItsUnlockKeyOnly(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data.key")
	key, err := makeDataKey(path)
	if err != nil {
		t.Fatal(err)
	}
	first, second := newKey(), newKey()
	for _, unlockKey := range [][]byte{nil, first, second, nil} {
		if err := writeDataKey(path, key, unlockKey); err != nil {
			t.Fatal(err)
		}
		got, locked, err := loadDataKey(path, unlockKey)
		if !bytes.Equal(got, key) || locked != (unlockKey != nil) || err != nil {
			t.Errorf("with the right key: locked %v, err %v", locked, err)
		}
		if unlockKey == nil {
			continue
		}
		if got, _, err := loadDataKey(path, newKey()); got != nil || !errors.Is(err, errWrongKey) {
			t.Errorf("with a wrong key: %x, err %v", got, err)
		}
		if got, _, err := loadDataKey(path, nil); got != nil || !errors.Is(err, errLocked) {
			t.Errorf("without a key: %x, err %v", got, err)
		}
		if data, err := os.ReadFile(path); err != nil || bytes.Contains(data, key) {
			t.Errorf("the key is on disk in the clear, err %v", err)
		}
	}
}

func TestUnlockKeyText(t *testing.T) {
	key := newKey()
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
