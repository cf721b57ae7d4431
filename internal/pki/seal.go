package pki

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
)

// pemSealed is a private key, or two, as PEM that is sealed with the node's data
// key: whoever has the disk of a locked manager must not be able to pose as it.
const pemSealed = "SEALED PRIVATE KEY"

const sealedKeyOwner = "shoal node key"

// dataKeySize is that of a data key. While one is being replaced, the one before
// it follows, which only opens.
const dataKeySize = 32

func aead(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func sealKeys(dataKey, keysPEM []byte) ([]byte, error) {
	if len(dataKey) == 0 {
		return keysPEM, nil
	}
	sealer, err := aead(dataKey[:min(dataKeySize, len(dataKey))])
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: pemSealed, Bytes: sealer.Seal(nil, nil, keysPEM, []byte(sealedKeyOwner))}), nil
}

// openKeys returns what sealKeys was given, and whether data was sealed at all:
// earlier versions did not.
func openKeys(dataKey, data []byte) (keysPEM []byte, sealed bool, err error) {
	block, _ := pem.Decode(data)
	if block == nil || block.Type != pemSealed {
		return data, false, nil
	}
	err = errors.New("no data key")
	for key := range slices.Chunk(dataKey, dataKeySize) {
		var sealer cipher.AEAD
		if sealer, err = aead(key); err != nil {
			return nil, true, err
		}
		if keysPEM, err = sealer.Open(nil, nil, block.Bytes, []byte(sealedKeyOwner)); err == nil {
			return keysPEM, true, nil
		}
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
