// Package backupkey creates, prints and reads the key that encrypts the backups of a cluster's state.
package backupkey

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"
)

const (
	size   = 32
	prefix = "SHBKUP-1-"
)

// New returns a random key.
func New() []byte {
	key := make([]byte, size)
	rand.Read(key) // never fails: crypto/rand aborts the program instead
	return key
}

// Text is the key as users keep it.
func Text(key []byte) string {
	return prefix + base64.RawURLEncoding.EncodeToString(key)
}

// Parse reads what Text has written.
func Parse(text string) ([]byte, error) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(text), prefix)
	key, err := base64.RawURLEncoding.Strict().DecodeString(rest)
	if !ok || err != nil || len(key) != size {
		return nil, fmt.Errorf("invalid backup key: expected the key starting with %s from `shoal backup --show-key`: %w", prefix, errdefs.ErrInvalidArgument)
	}
	return key, nil
}
