package pki

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/internal/host/durable"
)

// pemSealed is a private key, or two, as PEM that is sealed with the node's data
// key: whoever has the disk of a locked manager must not be able to pose as it.
const pemSealed = "SEALED PRIVATE KEY"

const sealedKeyOwner = "shoal node key"

func sealKeys(dataKey, keysPEM []byte) ([]byte, error) {
	if len(dataKey) == 0 {
		return keysPEM, nil
	}
	sealed, err := Encrypt(dataKey, keysPEM, []byte(sealedKeyOwner))
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: pemSealed, Bytes: sealed}), nil
}

// openKeys returns what sealKeys was given.
func openKeys(dataKey, data []byte) (keysPEM []byte, err error) {
	if len(dataKey) == 0 {
		return data, nil
	}
	block, _ := pem.Decode(data)
	if block == nil || block.Type != pemSealed {
		return nil, fmt.Errorf("%s: not an encrypted private key: %w", keyFile, errdefs.ErrInvalidArgument)
	}
	if keysPEM, err = Decrypt(dataKey, block.Bytes, []byte(sealedKeyOwner)); err != nil {
		return nil, fmt.Errorf("%s: encrypted with a different data key: %w: %w", keyFile, err, errdefs.ErrInvalidArgument)
	}
	return keysPEM, nil
}

// KeyPath returns the file of the private keys in a node directory.
func KeyPath(dir string) string { return filepath.Join(dir, keyFile) }

// IsPlainKey reports whether that file is PEM without encryption.
func IsPlainKey(data []byte) bool {
	block, _ := pem.Decode(data)
	return block != nil && block.Type != pemSealed
}

// WriteKeys replaces that file atomically.
func WriteKeys(dir string, dataKey, keysPEM []byte) error {
	sealed, err := sealKeys(dataKey, keysPEM)
	if err != nil {
		return err
	}
	return durable.Write(KeyPath(dir), sealed)
}

const unlockPrefix = "SHMKEY-1-"

// UnlockKeyText is a manager's unlock key as users see it.
func UnlockKeyText(key []byte) string {
	if len(key) == 0 {
		return ""
	}
	return unlockPrefix + base64.RawStdEncoding.EncodeToString(key)
}

// ParseUnlockKey reads what UnlockKeyText writes.
func ParseUnlockKey(text string) ([]byte, error) {
	body, ok := strings.CutPrefix(strings.TrimSpace(text), unlockPrefix)
	key, err := base64.RawStdEncoding.DecodeString(body)
	if !ok || err != nil || len(key) != 32 {
		return nil, errdefs.ErrInvalidArgument.WithMessage("invalid unlock key: expected " + unlockPrefix + " and 43 characters, as printed by 'shoal unlock-key'")
	}
	return key, nil
}
