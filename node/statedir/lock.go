package statedir

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"github.com/containerd/errdefs"

	"shoal/internal/apierr"
	"shoal/internal/host/durable"
	"shoal/internal/net/pki"
)

// What is on a node's disk is sealed with its data key. The managers of a cluster
// that locks them keep that sealed, too, with the cluster's unlock key, which is
// on no disk in the clear: one that starts is locked until someone gives it.

const (
	// lockHeader begins a data key that is sealed.
	lockHeader = "shoal-lock/1\n"
	// keyHeader begins one that is not.
	keyHeader = "shoal-key/1\n"
)

// Swarm's words: scripts match them.
var (
	ErrLocked   = apierr.Unavailable(`Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.`)
	ErrWrongKey = errdefs.ErrInvalidArgument.WithMessage("swarm could not be unlocked: invalid key provided")
)

// MakeDataKey makes the key that seals what this node keeps on disk.
func MakeDataKey(path string) ([]byte, error) {
	key := pki.NewDataKey()
	return key, WriteDataKey(path, key, nil)
}

// WriteDataKey writes the data key, sealed if there is an unlock key.
func WriteDataKey(path string, key, unlockKey []byte) error {
	if len(unlockKey) == 0 {
		return durable.Keep(path, append([]byte(keyHeader), key...))
	}
	sealed, err := pki.Encrypt(unlockKey, key, []byte(lockHeader))
	if err != nil {
		return err
	}
	return durable.Keep(path, append([]byte(lockHeader), sealed...))
}

// LoadDataKey reads the data key. Another one in its place would open nothing.
// One that is sealed needs the right unlock key: errLocked without any,
// errWrongKey with another.
func LoadDataKey(path string, unlockKey []byte) (key []byte, locked bool, err error) {
	data, err := durable.Load(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, false, apierr.Precondition("data key %s is missing, so the node's state cannot be decrypted; restore it from a backup, or run `shoal leave --force` here and join again", path)
	}
	if err != nil {
		return nil, false, err
	}
	data, isPlain := bytes.CutPrefix(data, []byte(keyHeader))
	sealed, locked := bytes.CutPrefix(data, []byte(lockHeader))
	switch {
	case locked && len(unlockKey) == 0:
		return nil, true, ErrLocked
	case locked:
		if data, err = pki.Decrypt(unlockKey, sealed, []byte(lockHeader)); err != nil {
			return nil, true, ErrWrongKey
		}
	case !isPlain:
		return nil, false, fmt.Errorf("data key %s is damaged: it has %d bytes and no header; restore it from a backup, or run `shoal leave --force` here and join again", path, len(data))
	}
	if len(data) == 0 || len(data)%pki.DataKeySize != 0 {
		return nil, locked, fmt.Errorf("data key %s has %d bytes, expected %d", path, len(data), pki.DataKeySize)
	}
	return data, locked, nil
}
