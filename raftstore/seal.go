package raftstore

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// keySize is that of the data key and of the keys derived from it.
const keySize = 32

// A sealed record is a version byte, the salt and the counter with which it
// was sealed, and the AES-256-GCM ciphertext. The key is HKDF-SHA256 of the
// data key and the salt, which is drawn when a sealer is made; the counter is
// the nonce. So a nonce is never used twice under one key, however many
// records are written.
const (
	sealVersion  = 1
	saltSize     = 16
	nonceSize    = 12
	sealHeader   = 1 + saltSize + 8
	sealOverhead = sealHeader + 16
)

// errSealed says that sealed data was not written with this key or was
// changed since.
var errSealed = errors.New("encrypted with a different key or damaged")

type salt [saltSize]byte

// sealer seals records for one purpose.
type sealer struct {
	purpose string

	mu    sync.Mutex
	keys  [][]byte // the first seals, all open
	salt  salt
	count uint64
	aeads map[salt]opener // one per start of the process that wrote records, and per key
}

// opener is the cipher for the records with one salt.
type opener struct {
	cipher.AEAD
	fresh bool // it is of the key that seals now
}

func newSealer(key []byte, purpose string) *sealer {
	s := &sealer{purpose: purpose}
	s.use(key)
	return s
}

// use has the sealer seal with the first of the keys from now on, and open what
// any of them has sealed.
func (s *sealer) use(keys []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys = slices.Collect(slices.Chunk(keys, keySize))
	s.count, s.aeads = 0, map[salt]opener{}
	rand.Read(s.salt[:]) // never fails
}

// present is the key that seals now.
func (s *sealer) present() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.keys[0]
}

// next is what the next record is sealed with.
func (s *sealer) next() (cipher.AEAD, salt, uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
	o, ok := s.aeads[s.salt]
	if !ok {
		a, err := s.derive(s.keys[0], s.salt)
		if err != nil {
			return nil, s.salt, 0, err
		}
		o = opener{a, true}
		s.aeads[s.salt] = o
	}
	return o, s.salt, s.count, nil
}

// find returns the cipher with this salt that try is content with.
func (s *sealer) find(with salt, try func(cipher.AEAD) bool) (opener, error) {
	s.mu.Lock()
	o, ok := s.aeads[with]
	s.mu.Unlock()
	if ok {
		if !try(o) {
			return opener{}, errSealed
		}
		return o, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, key := range s.keys {
		a, err := s.derive(key, with)
		if err != nil {
			return opener{}, err
		}
		if try(a) {
			s.aeads[with] = opener{a, i == 0}
			return s.aeads[with], nil
		}
	}
	return opener{}, errSealed
}

// derive makes the cipher of a key for this salt.
func (s *sealer) derive(key []byte, with salt) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, key, with[:], "shoal "+s.purpose, keySize)
	if err != nil {
		return nil, fmt.Errorf("derive key: %w", err)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("derive key: %w", err)
	}
	return cipher.NewGCM(block)
}

// seal returns plain sealed and bound to the additional data.
func (s *sealer) seal(plain, additional []byte) ([]byte, error) {
	a, with, count, err := s.next()
	if err != nil {
		return nil, err
	}
	out := make([]byte, 0, len(plain)+sealOverhead)
	out = append(out, sealVersion)
	out = append(out, with[:]...)
	out = binary.BigEndian.AppendUint64(out, count)
	return a.Seal(out, nonce(out), plain, additional), nil
}

// open returns what seal was given.
func (s *sealer) open(sealed, additional []byte) ([]byte, error) {
	plain, _, err := s.openFresh(sealed, additional)
	return plain, err
}

// openFresh also reports whether the record is sealed with the present key.
func (s *sealer) openFresh(sealed, additional []byte) (plain []byte, fresh bool, err error) {
	if len(sealed) < sealOverhead || sealed[0] != sealVersion {
		return nil, false, errSealed
	}
	o, err := s.find(salt(sealed[1:1+saltSize]), func(a cipher.AEAD) bool {
		plain, err = a.Open(nil, nonce(sealed), sealed[sealHeader:], additional)
		return err == nil
	})
	return plain, o.fresh, err
}

// nonce is the counter of a record, in the last bytes of a nonce.
func nonce(record []byte) []byte {
	n := make([]byte, nonceSize)
	copy(n[nonceSize-8:], record[1+saltSize:sealHeader])
	return n
}
