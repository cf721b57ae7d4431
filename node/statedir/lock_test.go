package statedir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/datakey"
	"shoal/internal/pki"
)

func TestDataKeyIsOpenedByItsUnlockKeyOnly(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data.key")
	key, err := MakeDataKey(path)
	if err != nil {
		t.Fatal(err)
	}
	first, second := datakey.New(), datakey.New()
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
		if got, _, err := LoadDataKey(path, datakey.New()); got != nil || !errors.Is(err, ErrWrongKey) {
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
	key := datakey.New()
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

// A data key from before its file had a version is read, and has one when it is next
// written.
func TestADataKeyWithoutAVersionIsRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data.key")
	for _, size := range []int{datakey.Size, 2 * datakey.Size} {
		key := bytes.Repeat([]byte{7}, size)
		if err := os.WriteFile(path, key, 0o600); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if got, locked, err := LoadDataKey(path, nil); err != nil || locked || !bytes.Equal(got, key) {
				t.Errorf("read %d bytes, want %d, err %v", len(got), size, err)
			}
			if err := WriteDataKey(path, key, nil); err != nil {
				t.Fatal(err)
			}
		}
		if data, err := os.ReadFile(path); err != nil || !bytes.HasPrefix(data, []byte(keyHeader)) {
			t.Errorf("written without its version, err %v", err)
		}
		if err := os.Remove(path + ".copy"); err != nil {
			t.Fatal(err)
		}
	}
}
