package pki

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"slices"
)

// This file encrypts small files and fields with a node's data key.
//
// The format is a 12-byte random nonce followed by the AES-256-GCM ciphertext.
// During a rotation, keys holds the new key followed by the previous one.

// DataKeySize is the length of one key in bytes.
const DataKeySize = 32

// NewDataKey returns a random key.
func NewDataKey() []byte {
	key := make([]byte, DataKeySize)
	rand.Read(key) // never fails: crypto/rand aborts the program instead
	return key
}

// Encrypt encrypts with the first key. Decryption requires the same owner.
func Encrypt(keys, plaintext, owner []byte) ([]byte, error) {
	aead, err := newAEAD(keys[:min(DataKeySize, len(keys))])
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, nil, plaintext, owner), nil
}

// Decrypt tries each key in turn.
func Decrypt(keys, ciphertext, owner []byte) (plaintext []byte, err error) {
	err = errors.New("no data key")
	for key := range slices.Chunk(keys, DataKeySize) {
		var aead cipher.AEAD
		if aead, err = newAEAD(key); err != nil {
			return nil, err
		}
		if plaintext, err = aead.Open(nil, nil, ciphertext, owner); err == nil {
			return plaintext, nil
		}
	}
	return nil, err
}

func newAEAD(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
