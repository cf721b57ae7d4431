package localfile

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"

	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/textfile"
)

// IsEncrypted reports whether a file has the name of an encrypted one.
func IsEncrypted(name string) bool { return strings.HasSuffix(name, ".age") }

// MaxEncryptedBytes returns the size that a file of some size may have once it is encrypted and armored.
func MaxEncryptedBytes(plainBytes int64) int64 { return 2*plainBytes + 64<<10 }

// AgeKey is the content of a file from age-keygen.
type AgeKey struct {
	Text       string
	identities []age.Identity
}

// ParseAgeKey reads one or more identities. Its error does not quote them.
func ParseAgeKey(text string) (*AgeKey, error) {
	identities, err := age.ParseIdentities(strings.NewReader(trimLines(text)))
	if err != nil {
		return nil, errors.New("it is no private key from age-keygen, whose last line begins with AGE-SECRET-KEY-")
	}
	return &AgeKey{Text: text, identities: identities}, nil
}

// trimLines removes the space that editors and terminals add around lines.
func trimLines(text string) string {
	var trimmed strings.Builder
	for line := range strings.Lines(strings.TrimSpace(text)) {
		trimmed.WriteString(strings.TrimSpace(line) + "\n")
	}
	return trimmed.String()
}

// ReadAgeKey is ParseKey for a file, or for standard input with the name "-".
func ReadAgeKey(name string, stdin io.Reader) (*AgeKey, error) {
	data, err := ReadStream(name, stdin, MaxSize)
	if err != nil {
		return nil, err
	}
	return ParseAgeKey(string(textfile.ToUTF8(data)))
}

// Decrypt returns the plaintext of a binary or armored file.
func (k *AgeKey) Decrypt(data []byte) ([]byte, error) {
	var encrypted io.Reader = bytes.NewReader(data)
	if text := trimLines(string(textfile.ToUTF8(data))); strings.HasPrefix(text, armor.Header) {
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

var sopsValue = lazyregexp.New(`ENC\[AES256_GCM,data:[\w+/=\\]*,iv:[\w+/=\\]+,tag:`)
