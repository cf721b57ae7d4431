package compose

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// maxFile bounds each file that is read: large stacks have 100 KiB.
const maxFile = 1 << 20

// input is all that a load starts from.
type input struct {
	files    []document
	dir      string // absolute
	env      types.Mapping
	profiles []string
	raw      bool // variables are left as they are
	// rendered is set when the documents come from a chart. It replaces the file system.
	rendered *Rendered
}

// document is a compose file that has been read.
type document struct {
	name    string // as the user calls it
	path    string // absolute, or "-"
	content []byte
	node    *yaml.Node // of a rendered document: the content, with its original line numbers
}

func gather(o Options) (*input, error) {
	in := &input{env: types.NewMapping(o.Env)}
	if o.Stack != "" {
		in.env[projectName] = o.Stack
	}
	names, err := o.names(in.env)
	if err != nil {
		return nil, err
	}
	if in.dir, err = o.directory(names[0]); err != nil {
		return nil, err
	}
	if err := in.readEnv(o.EnvFiles); err != nil {
		return nil, err
	}
	for _, name := range names {
		d, err := o.read(name)
		if err != nil {
			return nil, err
		}
		in.files = append(in.files, d)
	}
	in.profiles = slices.Concat(o.Profiles, strings.FieldsFunc(in.env["COMPOSE_PROFILES"], func(r rune) bool { return r == ',' }))
	return in, nil
}

// names are the files that are meant.
func (o Options) names(env types.Mapping) ([]string, error) {
	if len(o.Files) > 0 {
		return o.Files, nil
	}
	if list := env["COMPOSE_FILE"]; list != "" {
		return strings.Split(list, cmp.Or(env["COMPOSE_PATH_SEPARATOR"], string(os.PathListSeparator))), nil
	}
	start, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		if main := first(dir, cli.DefaultFileNames); main != "" {
			if override := first(dir, cli.DefaultOverrideFileNames); override != "" {
				return []string{main, override}, nil
			}
			return []string{main}, nil
		}
		if dir == filepath.Dir(dir) {
			return nil, fmt.Errorf("no compose file found in %s or its parents: looked for %s; specify one with --compose-file", start, strings.Join(cli.DefaultFileNames, ", "))
		}
	}
}

func first(dir string, names []string) string {
	for _, name := range names {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && !info.IsDir() {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

func (o Options) directory(main string) (string, error) {
	if main == "-" || o.Dir != "" && len(o.Files) > 0 {
		return filepath.Abs(o.Dir)
	}
	return filepath.Abs(filepath.Dir(main))
}

func (o Options) read(name string) (document, error) {
	if name != "-" {
		return readDocument(name)
	}
	if o.Stdin == nil {
		return document{}, errors.New("cannot read the compose file: standard input is not available")
	}
	content, err := io.ReadAll(io.LimitReader(o.Stdin, maxFile+1))
	if err == nil && len(content) > maxFile {
		err = errTooLarge
	}
	if err != nil {
		return document{}, fmt.Errorf("standard input: %w", err)
	}
	return document{name: "standard input", path: "-", content: content}, nil
}

var (
	errTooLarge = errors.New("more than 1 MiB")
	errMissing  = errors.New("no such file")
)

func readDocument(name string) (document, error) {
	abs, err := filepath.Abs(name)
	if err != nil {
		return document{}, err
	}
	content, err := readFile(abs, maxFile)
	if err != nil {
		return document{}, fmt.Errorf("%s: %w", name, err)
	}
	return document{name: name, path: abs, content: content}, nil
}

// readFile reads a regular file of at most so many bytes. Others may never end,
// or never begin.
func readFile(name string, most int64) ([]byte, error) {
	if err := checkFile(name, most); err != nil {
		return nil, err
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && int64(len(content)) > most {
		err = fmt.Errorf("more than %d bytes", most)
	}
	return content, err
}

func checkFile(name string, most int64) error {
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return errMissing
	case err != nil:
		return bare(err)
	case info.IsDir():
		return errors.New("is a directory, not a file")
	case !info.Mode().IsRegular():
		return errors.New("not a regular file")
	case info.Size() > most && most == maxFile:
		return errTooLarge
	case info.Size() > most:
		return fmt.Errorf("file is %d bytes; the maximum is %d", info.Size(), most)
	}
	return nil
}

// bare is an error of the file system without the path, which the message has.
func bare(err error) error {
	if p, ok := errors.AsType[*os.PathError](err); ok {
		return p.Err
	}
	return err
}

// readEnv adds variables from files; those that are set already stay.
func (in *input) readEnv(files []string) error {
	if len(files) == 0 {
		standard := filepath.Join(in.dir, ".env")
		if _, err := os.Stat(standard); err != nil {
			return nil //nolint:nilerr // it need not be there
		}
		files = []string{standard}
	}
	more, err := readVariables(in.env, files)
	if err != nil {
		return err
	}
	in.env = in.env.Merge(more)
	return nil
}

func readVariables(env types.Mapping, files []string) (types.Mapping, error) {
	for _, name := range files {
		if err := checkFile(name, maxFile); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	found, err := dotenv.GetEnvFromFile(env, files)
	return found, discreet(err)
}

// discreet takes the quoted part out of an error about variables: it may be a
// password.
func discreet(err error) error {
	if err == nil {
		return nil
	}
	text, _, _ := strings.Cut(err.Error(), `"`)
	return errors.New(strings.TrimRight(text, " :"))
}
