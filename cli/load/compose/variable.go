package compose

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/stackspec"
	"shoal/cli/localfile"
	"shoal/internal/text/plain"
)

// readEnv adds variables from files; those that are set already stay.
func (in *input) readEnv(files []string) error {
	if len(files) == 0 {
		standard := filepath.Join(in.dir, ".env")
		info, err := in.memory.stat(standard)
		isPresent := err == nil && !info.IsDir() // it can be a Python environment
		if !isPresent && !in.memory.hasStored(standard) {
			return nil
		}
		files = []string{standard}
	}
	more, err := in.readVariables(in.env, files, stackspec.FromFile)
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

func (in *input) readVariables(env types.Mapping, files []string, origin stackspec.Origin) (types.Mapping, error) {
	silenceLibrary()
	read := in.memory.readEnvFile
	if origin == stackspec.FromInclude { // compose-go reads these too
		read = in.memory.read
	}
	found := types.Mapping{}
	var expanded expansion
	for _, name := range files {
		content, err := read(name, maxFile)
		if localfile.IsEncrypted(name) {
			err = errInterpolated
		}
		if err == nil {
			err = cmp.Or(localfile.CheckContent("it", content), localfile.CheckDecrypted("it", content))
		}
		var f envFile
		if err == nil {
			f, err = decodeEnvFile(content)
		}
		if err == nil {
			lookup := in.memory.inEnvFile(firstOf(env.Resolve, found))
			before := found.Clone()
			in.recordIncomplete(name, f, lookup)
			err = f.Parse(found, expanded.counting(lookup))
			err = cmp.Or(expanded.err(), err)
			in.memory.variables.define(name, origin, before, found)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	in.memory.applyOverrides(found)
	return found, nil
}

func firstOf(a envLookup, b types.Mapping) envLookup {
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
func (c *converter) variables(name, format string, vars types.Mapping, lookup envLookup) (differing []int, err error) {
	content, err := c.in.readEnvFile(name, maxFile)
	if err := cmp.Or(err, c.checkPlaintext(content)); err != nil {
		return nil, err
	}
	return c.parseVariables(name, content, format, vars, lookup)
}

func (c *converter) parseVariables(name string, content []byte, format string, vars types.Mapping, lookup envLookup) (differing []int, err error) {
	if c.read += len(content); c.read > maxRead {
		return nil, errors.New("environment files exceed 64 MiB in total: use fewer or smaller files")
	}
	counted := c.expanded.counting(lookup)
	switch f, err := decodeEnvFile(content); {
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
			c.report.incomplete = append(c.report.incomplete, incompleteVariable{file: name, name: variable})
		}
		err = f.Parse(vars, counted)
		return f.Differences(vars), err
	}
}

func (c *converter) noteEnvFile(p path, file string, lines []int) {
	if len(lines) > 0 {
		c.noteAt(p, filepath.Base(file), "%s, line %s: quotes, comments or $ are interpreted as in Compose; set format: raw to keep the values as written, as docker stack deploy does",
			c.in.short(file), plain.Cut(strings.ReplaceAll(strings.Trim(fmt.Sprint(lines), "[]"), " ", ", "), maxQuoted))
	}
}
