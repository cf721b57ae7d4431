package recovery

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/cli/load/chart/yamlnode"
	"shoal/cli/localfile"
	"shoal/core/backupkey"
	"shoal/core/volumerpc"
	"shoal/internal/text/textfile"
)

const maxBytes = 1 << 20

var errOtherFile = errors.New("it is not a file from 'shoal backup setup'")

// Load reads a recovery file, or standard input for the path "-". Its errors quote nothing from the file.
func Load(path string) (File, error) { return Read(path, os.Stdin) }

// Read is Load with another standard input.
func Read(path string, stdin io.Reader) (File, error) {
	var f File
	data, err := localfile.ReadStream(path, stdin, maxBytes)
	if err == nil {
		f, err = parse(string(textfile.ToUTF8(data)))
	}
	if err != nil {
		return File{}, fmt.Errorf("cannot read the recovery file %s: %w", localfile.DisplayName(path), err)
	}
	return f, nil
}

type field struct {
	key        string
	value      *string
	isOptional bool
}

func (f *File) fields() []field {
	return []field{
		{key: "cluster", value: &f.Cluster},
		{key: "repository", value: &f.Repository},
		{key: "password", value: &f.Password},
		{key: "credentials", value: &f.Credentials, isOptional: true},
		{key: "backup_key", value: &f.BackupKey},
	}
}

func parse(text string) (File, error) {
	var f File
	documents, syntax := yamlnode.Parse(text)
	switch {
	case syntax != nil:
		return f, syntax
	case len(documents) == 0:
		return f, errors.New("it is empty")
	case len(documents) > 1:
		return f, errors.New("it has several YAML documents; keep only one")
	case !yamlnode.IsMapping(documents[0]):
		return f, errOtherFile
	}
	if err := decode(documents[0], f.fields()); err != nil {
		return f, err
	}
	if _, err := backupkey.Parse(f.BackupKey); err != nil {
		return f, errors.New("backup_key is incomplete or damaged; copy the file again from where you keep it")
	}
	_, err := volumerpc.ParseEnv(f.Credentials, "credentials")
	return f, err
}

func decode(mapping *yaml.Node, fields []field) error {
	seen := map[string]bool{}
	for key, value := range yamlnode.Pairs(mapping) {
		i := slices.IndexFunc(fields, func(f field) bool { return f.key == key.Value })
		switch {
		case i < 0: // the key may be a secret whose line has lost its indentation
			return fmt.Errorf("line %d: unknown key; a file from 'shoal backup setup' has cluster, repository, password, credentials and backup_key", key.Line)
		case seen[key.Value]:
			return fmt.Errorf("line %d: %s is set twice", key.Line, key.Value)
		case value.Decode(fields[i].value) != nil:
			return fmt.Errorf("line %d: %s must be text", key.Line, key.Value)
		}
		seen[key.Value] = true
	}
	for _, f := range fields {
		isEmpty := strings.TrimSpace(*f.value) == ""
		if isEmpty && !f.isOptional {
			return fmt.Errorf("%s is missing", f.key)
		}
	}
	return nil
}
