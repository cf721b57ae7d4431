// Package agefile decrypts the files named *.age, in memory.
package agefile

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"

	"shoal/cli/internal/localfile"
)

// MissingKey is the warning for an encrypted file that is used without a key.
const MissingKey = "is used as it is, which is encrypted: pass --age-key to decrypt it"

// IsEncrypted reports whether a file has the name of an encrypted one.
func IsEncrypted(name string) bool { return strings.HasSuffix(name, ".age") }

// MaxEncryptedBytes returns the size that a file of some size may have once it is encrypted and armored.
func MaxEncryptedBytes(plainBytes int64) int64 { return 2*plainBytes + 64<<10 }

// Key is the content of a file from age-keygen.
type Key struct {
	Text       string
	identities []age.Identity
}

// ParseKey reads one or more identities. Its error does not quote them.
func ParseKey(text string) (*Key, error) {
	identities, err := age.ParseIdentities(strings.NewReader(trimLines(text)))
	if err != nil {
		return nil, errors.New("it is no private key from age-keygen, whose last line begins with AGE-SECRET-KEY-")
	}
	return &Key{Text: text, identities: identities}, nil
}

// trimLines removes the space that editors and terminals add around lines.
func trimLines(text string) string {
	var trimmed strings.Builder
	for line := range strings.Lines(strings.TrimSpace(text)) {
		trimmed.WriteString(strings.TrimSpace(line) + "\n")
	}
	return trimmed.String()
}

// ReadKey is ParseKey for a file, or for standard input with the name "-".
func ReadKey(name string, stdin io.Reader) (*Key, error) {
	data, err := localfile.ReadStream(name, stdin, localfile.MaxSize)
	if err != nil {
		return nil, err
	}
	return ParseKey(string(localfile.ToUTF8(data)))
}

// Decrypt returns the plaintext of a binary or armored file.
func (k *Key) Decrypt(data []byte) ([]byte, error) {
	var encrypted io.Reader = bytes.NewReader(data)
	if text := trimLines(string(localfile.ToUTF8(data))); strings.HasPrefix(text, armor.Header) {
		encrypted = armor.NewReader(strings.NewReader(text))
	}
	reader, err := age.Decrypt(encrypted, k.identities...)
	if _, isForOthers := errors.AsType[*age.NoIdentityMatchError](err); isForOthers {
		return nil, errors.New("it is not encrypted for the key of --age-key: encrypt it again, for the recipient that 'age-keygen -y KEY' prints")
	}
	var plaintext []byte
	if err == nil {
		plaintext, err = io.ReadAll(reader)
	}
	if err != nil { // its text can quote the file, which may be plaintext
		return nil, errors.New("it is damaged, or not encrypted with age: encrypt it again; with --armor, Git and editors cannot damage it")
	}
	return plaintext, nil
}

// IsSOPS reports whether data has a value that SOPS has encrypted.
func IsSOPS(data []byte) bool { return sopsValue.Match(data) }

var sopsValue = regexp.MustCompile(`ENC\[AES256_GCM,data:[\w+/=\\]*,iv:[\w+/=\\]+,tag:`)
