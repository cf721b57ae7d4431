package migrate

import (
	"bytes"
	"os"

	"shoal/internal/host/durable"
	"shoal/internal/net/pki"
	"shoal/node/statedir"
)

// addDataKeyHeader converts a data.key that has only the bytes of its keys.
func addDataKeyHeader(dir statedir.Dir) error {
	data, err := durable.Load(dir.DataKey())
	hasWholeKeys := err == nil && len(data) > 0 && len(data)%pki.DataKeySize == 0
	if !hasWholeKeys || bytes.HasPrefix(data, []byte("shoal-")) {
		return nil
	}
	return statedir.WriteDataKey(dir.DataKey(), data, nil)
}

// encryptNodeKey converts an unencrypted node.key. It needs no unlock key, because every version with autolock has
// encrypted that file before it could lock the data key.
func encryptNodeKey(dir statedir.Dir) error {
	keysPEM, err := os.ReadFile(pki.KeyPath(dir.CertDir()))
	if isUnencrypted := err == nil && pki.IsPlainKey(keysPEM); !isUnencrypted {
		return nil
	}
	dataKey, _, err := statedir.LoadDataKey(dir.DataKey(), nil)
	if isReadable := err == nil; !isReadable {
		return nil
	}
	return pki.WriteKeys(dir.CertDir(), dataKey, keysPEM)
}
