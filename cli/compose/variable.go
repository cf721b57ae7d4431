package compose

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/cli/compose/internal/envfile"
	"shoal/cli/internal/agefile"
	"shoal/cli/internal/gap"
	"shoal/cli/internal/localfile"
)

// readEnv adds variables from files; those that are set already stay.
func (in *input) readEnv(files []string) error {
	if len(files) == 0 {
		standard := filepath.Join(in.dir, ".env")
		if info, err := os.Stat(standard); err != nil || info.IsDir() {
			return nil //nolint:nilerr // it is optional, and can be a Python environment
		}
		files = []string{standard}
	}
	more, err := in.readVariables(in.env, files)
	in.env = in.env.Merge(more)
	if err == nil {
		in.recordEnvFiles(files...)
	}
	return err
}

func (in *input) recordEnvFiles(names ...string) {
	for _, name := range names {
		if path, err := filepath.Abs(name); err == nil {
			in.envFiles = append(in.envFiles, path)
		}
	}
}

func (in *input) readVariables(env types.Mapping, files []string) (types.Mapping, error) {
	silenceLibrary()
	found := types.Mapping{}
	var expanded expansion
	for _, name := range files {
		content, err := localfile.Read(name, maxFile)
		if agefile.IsEncrypted(name) {
			err = errInterpolated
		}
		var f envfile.File
		if err == nil {
			f, err = envfile.Decode(content)
		}
		if err == nil {
			lookup := firstOf(env.Resolve, found)
			in.recordIncomplete(name, f, lookup)
			err = f.Parse(found, expanded.counting(lookup))
			err = cmp.Or(expanded.err(), err)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return found, nil
}

func firstOf(a envfile.Lookup, b types.Mapping) envfile.Lookup {
	return func(name string) (string, bool) {
		if v, ok := a(name); ok {
			return v, true
		}
		return b.Resolve(name)
	}
}

// maxRead bounds what all services together may read.
const maxRead = 64 << 20

// variables adds those of a file to vars. It returns the lines that Docker's stacks read differently.
func (c *converter) variables(name, format string, vars types.Mapping, lookup envfile.Lookup) (differing []int, err error) {
	content, err := c.in.readFile(name, maxFile)
	if err != nil {
		return nil, err
	}
	return c.parseVariables(name, content, format, vars, lookup)
}

func (c *converter) parseVariables(name string, content []byte, format string, vars types.Mapping, lookup envfile.Lookup) (differing []int, err error) {
	if c.read += len(content); c.read > maxRead {
		return nil, errors.New("environment files exceed 64 MiB in total: use fewer or smaller files")
	}
	counted := c.expanded.counting(lookup)
	switch f, err := envfile.Decode(content); {
	case err != nil:
		return nil, err
	case format == "raw":
		return nil, f.ParseRaw(vars, counted)
	case format != "":
		return nil, fmt.Errorf("unknown format %q: use raw or omit it", format)
	case c.in.rendered != nil:
		return nil, f.ParseLiteral(vars)
	default:
		for _, variable := range f.Incomplete(c.in.withGaps(lookup)) {
			c.report.gaps.Incomplete = append(c.report.gaps.Incomplete, gap.Incomplete{File: name, Name: variable})
		}
		err = f.Parse(vars, counted)
		return f.Differences(vars), err
	}
}

func (c *converter) noteEnvFile(p path, file string, lines []int) {
	if len(lines) > 0 {
		c.noteAt(p, filepath.Base(file), "%s, line %s: quotes, comments or $ are interpreted as in Compose; set format: raw to keep the values as written, as docker stack deploy does",
			c.in.short(file), shorten(strings.ReplaceAll(strings.Trim(fmt.Sprint(lines), "[]"), " ", ", ")))
	}
}
