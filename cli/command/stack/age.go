package stack

import (
	"errors"
	"fmt"

	"shoal/cli/command"
	"shoal/cli/localfile"
)

// AgeKey is the value of --age-key. The nil value has no key.
type AgeKey struct{ file string }

// AddAgeKeyFlag registers --age-key.
func AddAgeKeyFlag(f *command.Flags) *AgeKey {
	k := &AgeKey{}
	f.Text(&k.file, "age-key", "File with the age key that decrypts secret, env and values files named *.age")
	return k
}

// read returns nil without the flag.
func (k *AgeKey) read(s *command.Shell) (key *localfile.AgeKey, err error) {
	if k == nil || k.file == "" {
		return key, nil
	}
	if _, err := localfile.ParseAgeKey(k.file); err == nil { // the next error would quote it
		return nil, errors.New("--age-key takes the name of a file, and not the key: use <(printenv VARIABLE) for a variable")
	}
	key, err = localfile.ReadAgeKey(k.file, s.In)
	if err != nil {
		return nil, fmt.Errorf("--age-key: %s: %w", localfile.DisplayName(k.file), err)
	}
	return key, nil
}

// Text returns the key, or "" without the flag.
func (k *AgeKey) Text(s *command.Shell) (string, error) {
	key, err := k.read(s)
	if key == nil {
		return "", err
	}
	return key.Text, nil
}

// Decrypter returns the function that decrypts a file, or nil without the flag.
func (k *AgeKey) Decrypter(s *command.Shell) (func([]byte) ([]byte, error), error) {
	key, err := k.read(s)
	if key == nil {
		return nil, err
	}
	return key.Decrypt, nil
}
