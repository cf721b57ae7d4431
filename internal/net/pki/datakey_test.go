package pki

import (
	"bytes"
	"encoding/hex"
	"slices"
	"testing"
)

func TestStoredFormat(t *testing.T) {
	// Nonce, ciphertext and tag of 16 zero bytes under the zero key.
	stored, _ := hex.DecodeString("000000000000000000000000" + "cea7403d4d606b6e074ec5d3baf39d18" + "d0d1c8a799996bf0265b98b5d48ab919")
	if got, err := Decrypt(append(NewDataKey(), make([]byte, DataKeySize)...), stored, nil); err != nil || !bytes.Equal(got, make([]byte, 16)) {
		t.Errorf("got %x, %v", got, err)
	}
}

func TestDecryptRequiresTheKeyAndOwner(t *testing.T) {
	current, previous, owner := NewDataKey(), NewDataKey(), []byte("n1")
	stored, err := Encrypt(slices.Concat(current, previous), []byte("text"), owner)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := Decrypt(current, stored, owner); err != nil || string(got) != "text" {
		t.Errorf("got %q, %v", got, err)
	}
	for name, c := range map[string]struct{ keys, stored, owner []byte }{
		"previous key":  {previous, stored, owner},
		"no key":        {nil, stored, owner},
		"another owner": {current, stored, []byte("n2")},
		"truncated":     {current, stored[:5], owner},
	} {
		if _, err := Decrypt(c.keys, c.stored, c.owner); err == nil {
			t.Errorf("%s: decrypted", name)
		}
	}
}
