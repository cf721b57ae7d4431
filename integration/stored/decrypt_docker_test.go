//go:build docker

package stored

import (
	"bytes"
	"compress/gzip"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"shoal/integration/harness"
)

// This file follows docs/contributing/formats.md and uses no code of the product, so that what the tests
// expect is the release's own bytes.

const (
	saltSize  = 16
	nonceSize = 12
)

func readFile(t *testing.T, names ...string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(names...))
	harness.Must(t, err)
	return data
}

func deriveKey(t *testing.T, key, salt []byte, purpose string) []byte {
	derived, err := hkdf.Key(sha256.New, key, salt, "shoal "+purpose, len(key))
	harness.Must(t, err)
	return derived
}

func decrypt(t *testing.T, key, nonce, ciphertext, authenticated []byte) []byte {
	t.Helper()
	block, err := aes.NewCipher(key)
	harness.Must(t, err)
	gcm, err := cipher.NewGCM(block)
	harness.Must(t, err)
	plain, err := gcm.Open(nil, nonce, ciphertext, authenticated)
	harness.Must(t, err)
	return plain
}

// decryptField decrypts what begins with its nonce.
func decryptField(t *testing.T, key, field []byte, owner string) []byte {
	t.Helper()
	return decrypt(t, key, field[:nonceSize], field[nonceSize:], []byte(owner))
}

func decryptChunks(t *testing.T, key, chunks, authenticated []byte) (plain []byte) {
	t.Helper()
	const size = 64<<10 + 16
	for i, chunk := range slices.Collect(slices.Chunk(chunks, size)) {
		nonce := binary.BigEndian.AppendUint64(make([]byte, 4), uint64(i))
		if isLast := len(chunk) < size; isLast {
			nonce[0] = 1
		}
		plain = append(plain, decrypt(t, key, nonce, chunk, authenticated)...)
	}
	return plain
}

func bigEndian(numbers ...uint64) (data []byte) {
	for _, n := range numbers {
		data = binary.BigEndian.AppendUint64(data, n)
	}
	return data
}

func dataKey(t *testing.T, stateDir string) []byte {
	return bytes.TrimPrefix(readFile(t, stateDir, "data.key"), []byte("shoal-key/1\n"))
}

// decryptBackup returns the lines of the snapshot in a backup.
func decryptBackup(t *testing.T, backup []byte, keyText string) []byte {
	key, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(strings.TrimSpace(keyText), "SHBKUP-1-"))
	harness.Must(t, err)
	head := backup[:bytes.IndexByte(backup, '\n')+1]
	var header struct{ Salt []byte }
	harness.Must(t, json.Unmarshal(head, &header))
	sum := sha256.Sum256(head)
	compressed := decryptChunks(t, deriveKey(t, key, header.Salt, "backup"), backup[len(head):], sum[:])
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	harness.Must(t, err)
	lines, err := io.ReadAll(r)
	harness.Must(t, err)
	return lines
}

// decryptSnapshot returns the lines of a manager's only snapshot.
func decryptSnapshot(t *testing.T, stateDir string) []byte {
	dirs, err := filepath.Glob(filepath.Join(stateDir, "raft", "snapshots", "*"))
	if err != nil || len(dirs) != 1 {
		t.Fatalf("the snapshots are %q, want one: %v", dirs, err)
	}
	var meta raft.SnapshotMeta
	harness.Must(t, json.Unmarshal(readFile(t, dirs[0], "meta.json"), &meta))
	file := readFile(t, dirs[0], "state.bin")
	authenticated := bigEndian(meta.Index, meta.Term)
	if version := file[0]; version > 1 {
		authenticated = slices.Concat(authenticated, bigEndian(uint64(meta.Version), meta.ConfigurationIndex), raft.EncodeConfiguration(meta.Configuration))
	}
	key := deriveKey(t, dataKey(t, stateDir), file[1:1+saltSize], "snapshot")
	const prefixSize = len("shoalsn1") + 8
	return decryptChunks(t, key, file[1+saltSize:], authenticated)[prefixSize:]
}

// decryptLog returns a manager's entries, one in a line.
func decryptLog(t *testing.T, stateDir string) (lines []byte) {
	store, err := raftboltdb.NewBoltStore(filepath.Join(stateDir, "raft", "raft.db"))
	harness.Must(t, err)
	defer store.Close()
	first, err := store.FirstIndex()
	harness.Must(t, err)
	last, err := store.LastIndex()
	harness.Must(t, err)
	for index := first; index <= last; index++ {
		var l raft.Log
		harness.Must(t, store.GetLog(index, &l))
		if l.Type != raft.LogCommand {
			continue
		}
		salt := l.Data[1 : 1+saltSize]
		counter := l.Data[1+saltSize : 1+saltSize+8]
		key := deriveKey(t, dataKey(t, stateDir), salt, "log")
		entry := decrypt(t, key, append(make([]byte, 4), counter...), l.Data[1+saltSize+8:], append(bigEndian(l.Index, l.Term), byte(l.Type)))
		lines = append(append(lines, bytes.TrimSpace(entry)...), '\n')
	}
	return lines
}

// decryptNode returns the keys of a node, and the JSON of its assignments.
func decryptNode(t *testing.T, stateDir, clusterID, nodeID string) (n Node, assignments []byte) {
	var record struct{ GossipKeys, TunnelKey []byte }
	harness.Must(t, json.Unmarshal(readFile(t, stateDir, "node.json"), &record))
	key := dataKey(t, stateDir)
	owner := clusterID + "/" + nodeID
	n.ID = nodeID
	n.TunnelKey = decryptField(t, key, record.TunnelKey, "tunnel key "+owner)
	harness.Must(t, json.Unmarshal(decryptField(t, key, record.GossipKeys, clusterID), &n.GossipKeys))
	const marker = "shoal-worker/1\n"
	return n, decryptField(t, key, readFile(t, stateDir, "worker", "assignments")[len(marker):], marker+owner)
}
