package pki

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/internal/datakey"
)

// pemSealed is a private key, or two, as PEM that is sealed with the node's data
// key: whoever has the disk of a locked manager must not be able to pose as it.
const pemSealed = "SEALED PRIVATE KEY"

const sealedKeyOwner = "shoal node key"

func sealKeys(dataKey, keysPEM []byte) ([]byte, error) {
	if len(dataKey) == 0 {
		return keysPEM, nil
	}
	sealed, err := datakey.Encrypt(dataKey, keysPEM, []byte(sealedKeyOwner))
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: pemSealed, Bytes: sealed}), nil
}

// openKeys returns what sealKeys was given, and whether data was sealed at all:
// earlier versions did not.
func openKeys(dataKey, data []byte) (keysPEM []byte, sealed bool, err error) {
	block, _ := pem.Decode(data)
	if block == nil || block.Type != pemSealed {
		return data, false, nil
	}
	if keysPEM, err = datakey.Decrypt(dataKey, block.Bytes, []byte(sealedKeyOwner)); err == nil {
		return keysPEM, true, nil
	}
	return nil, true, fmt.Errorf("%s: encrypted with a different data key: %w: %w", keyFile, err, errdefs.ErrInvalidArgument)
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
