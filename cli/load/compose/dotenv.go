package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/internal/text/lazyregexp"
)

// brokenEnv is a .env file that cannot be read or parsed. It often belongs to the
// application, so it is an error only if the compose files may depend on it.
type brokenEnv struct {
	err    error
	words  map[string]bool // in the file; nil if it is unreadable
	needed string          // a variable that was looked up, and that the file may set
}

var dotenvWord = lazyregexp.New(`[\pL\pN_.\[\]-]+`)

// readDotEnv adds the variables of the project's .env, or records why it cannot.
func (in *input) readDotEnv() {
	in.broken.err = in.readEnv(nil)
	if in.broken.err == nil {
		return
	}
	content, readErr := in.memory.read(filepath.Join(in.dir, ".env"), maxFile)
	text, decodeErr := decodeEnvFile(content)
	if readErr != nil || decodeErr != nil {
		return
	}
	in.broken.words = map[string]bool{}
	for _, word := range dotenvWord.FindAllString(string(text), -1) {
		in.broken.words[word] = true
	}
}

// lookup returns a variable that the compose files use.
func (in *input) lookup(name string) (string, bool) {
	in.dependOn(name)
	return in.env.Resolve(name)
}

// dependOn records that the result depends on a variable.
func (in *input) dependOn(name string) {
	put(&in.memory.variables.used, name, true)
	b := &in.broken
	if _, set := in.env[name]; !set && b.err != nil && b.needed == "" && (b.words == nil || b.words[name]) {
		b.needed = name
	}
}

// check returns an error if the file may set a variable that was needed.
func (b brokenEnv) check() error {
	if b.needed == "" {
		return nil
	}
	return fmt.Errorf("%w; the compose file uses %s, which this file may set", b.err, b.needed)
}

// refuseDotEnvReaders refuses the services that read .env although --env-file replaces it for
// interpolation. A staging stack would get the variables of production that way.
func (c *converter) refuseDotEnvReaders() {
	if len(c.in.namedEnv) == 0 {
		return
	}
	dotEnv := filepath.Join(c.in.dir, ".env")
	dotEnvInfo, _ := c.in.memory.stat(dotEnv) // only the stack may have it
	isDotEnv := func(name string) bool {
		info, _ := c.in.memory.stat(name)
		return c.in.memory.nameOf(name) == ".env" || os.SameFile(info, dotEnvInfo)
	}
	if _, isRead := c.in.memory.files[dotEnv]; !isRead || slices.ContainsFunc(c.in.namedEnv, isDotEnv) {
		return
	}
	var readers []string
	for _, name := range c.p.ServiceNames() {
		if slices.ContainsFunc(c.p.Services[name].EnvFiles, func(f types.EnvFile) bool { return isDotEnv(f.Path) }) {
			readers = append(readers, name)
		}
	}
	if len(readers) == 0 {
		return
	}
	named, _ := filepath.Abs(c.in.namedEnv[len(c.in.namedEnv)-1]) // it has been read
	c.failAt(c.pathOf(readers[0]).next("env_file"), ".env", "the variables of .env would reach %s, because --env-file only affects interpolation: "+
		`write "env_file: ${ENV_FILE:-.env}", and add ENV_FILE=%s to %[2]s; to share them, also pass --env-file .env`, strings.Join(readers, ", "), c.in.short(named))
}
