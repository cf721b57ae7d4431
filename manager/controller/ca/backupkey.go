package ca

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"
)

const (
	backupKeySize   = 32
	backupKeyPrefix = "SHBKUP-1-"
)

// NewBackupKey makes the key that seals a cluster's backups.
func NewBackupKey() []byte {
	key := make([]byte, backupKeySize)
	rand.Read(key) // never fails: crypto/rand aborts the program instead
	return key
}

// BackupKeyText is the key as users keep it.
func BackupKeyText(key []byte) string {
	return backupKeyPrefix + base64.RawURLEncoding.EncodeToString(key)
}

// ParseBackupKey reads what BackupKeyText has written.
func ParseBackupKey(text string) ([]byte, error) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(text), backupKeyPrefix)
	key, err := base64.RawURLEncoding.Strict().DecodeString(rest)
	if !ok || err != nil || len(key) != backupKeySize {
		return nil, fmt.Errorf("invalid backup key: expected the key starting with %s from `shoal backup --show-key`: %w", backupKeyPrefix, errdefs.ErrInvalidArgument)
	}
	return key, nil
}
