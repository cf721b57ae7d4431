package compose

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"shoal/cli/localfile"
	"shoal/internal/text/shellword"
)

// maxFile bounds each file that is read: large stacks have 100 KiB.
const maxFile = localfile.MaxSize

// input is all that a load starts from.
type input struct {
	files    []document
	dir      string // absolute
	env      types.Mapping
	broken   brokenEnv
	namedEnv []string // by --env-file
	envFiles []string // absolute; those that were read, also for services
	// incomplete has the file of each variable in env whose value lacks a part.
	incomplete map[string]string
	profiles   []string
	// knownProfiles are those that any service has.
	knownProfiles []string
	// describesRunningStack accepts the ports of databases without an address, because they are open already.
	describesRunningStack bool
	// profileService is enabled without its profiles.
	profileService string
	decrypt        func([]byte) ([]byte, error) // nil without a key
	raw            bool                         // variables are left as they are
	// rendered is set when the documents come from a chart. It replaces the file system.
	rendered *Rendered
	memory   memory
}

// document is a compose file that has been read.
type document struct {
	name    string // as the user calls it
	path    string // absolute, or "-"
	content []byte
	node    *yaml.Node // of a rendered document: the content, with its original line numbers
}

// begin reads the variables that can choose the files. It also returns the files of those.
func (o Options) begin() (_ *input, early []string, _ error) {
	in := &input{decrypt: o.Decrypt, namedEnv: o.EnvFiles, profileService: o.profileService, memory: memory{replays: o.Replays, dir: o.projectDir}}
	if o.Stored != nil {
		in.memory.stored = *o.Stored
	}
	in.describesRunningStack = o.describesRunningStack
	in.env = in.memory.startEnv(o.Env)
	if o.Stack != "" {
		in.env[projectName] = o.Stack
	}
	early, err := o.earlyEnvFiles(in.env)
	if err == nil && len(early) > 0 {
		err = in.readEnv(early)
	}
	return in, early, err
}

func gather(o Options) (*input, error) {
	in, early, err := o.begin()
	if err != nil {
		return nil, err
	}
	names, err := o.names(in.env)
	if err != nil {
		return nil, err
	}
	if in.dir, err = o.directory(names[0]); err != nil {
		return nil, err
	}
	in.memory.dir = in.dir
	if len(o.EnvFiles) == 0 && !slices.Contains(early, filepath.Join(in.dir, ".env")) {
		in.readDotEnv()
	}
	in.addStored()
	for _, name := range names {
		d, err := in.readDocument(o, name)
		if err != nil {
			return nil, err
		}
		in.files = append(in.files, d)
	}
	in.profiles = slices.Concat(o.Profiles, strings.FieldsFunc(in.env["COMPOSE_PROFILES"], func(r rune) bool { return r == ',' }))
	return in, nil
}

// earlyEnvFiles returns the files of variables that are read before the compose files are
// chosen: those that were named, or the working directory's .env if it sets COMPOSE_FILE.
func (o Options) earlyEnvFiles(env types.Mapping) ([]string, error) {
	if len(o.EnvFiles) > 0 || len(o.Files) > 0 || env["COMPOSE_FILE"] != "" {
		return o.EnvFiles, nil
	}
	name, err := filepath.Abs(filepath.Join(o.Dir, ".env"))
	content, _ := localfile.Read(name, maxFile) // reported later if it belongs to the project
	if text, err := decodeEnvFile(content); err == nil {
		content = []byte(text)
	}
	if regexp.MustCompile(`(?m)^\s*(export\s+)?COMPOSE_FILE\s*[=:]`).Match(content) {
		return []string{name}, err
	}
	return nil, err
}

// Names returns the files that Load starts with, and whether COMPOSE_FILE has named them.
func Names(o Options) (names []string, byVariable bool, _ error) {
	in, _, err := o.begin()
	if err != nil {
		return nil, false, err
	}
	names, err = o.names(in.env)
	return names, in.env["COMPOSE_FILE"] != "", err
}

// names are the files that are meant.
func (o Options) names(env types.Mapping) ([]string, error) {
	if len(o.Files) > 0 {
		return o.Files, nil
	}
	if list := env["COMPOSE_FILE"]; list != "" {
		names := strings.Split(list, cmp.Or(env["COMPOSE_PATH_SEPARATOR"], string(os.PathListSeparator)))
		for i, name := range names {
			if o.Dir != "" && name != "-" {
				names[i] = absolute(o.Dir, name)
			}
		}
		return names, nil
	}
	start, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		if main := first(dir, cli.DefaultFileNames); main != "" {
			return o.withOverride(main, first(dir, cli.DefaultOverrideFileNames))
		}
		if dir == filepath.Dir(dir) {
			return nil, fmt.Errorf("no compose file found in %s or its parents: looked for %s; specify one with --compose-file", start, strings.Join(cli.DefaultFileNames, ", "))
		}
	}
}

// withOverride returns the files that Compose would read. override may be "".
func (o Options) withOverride(main, override string) ([]string, error) {
	switch {
	case override == "":
		return []string{main}, nil
	case o.RefusesOverride:
		return nil, fmt.Errorf(`%s is often for development, so say once whether it applies: add "-c %s" to leave it out, or "-c %[2]s -c %s" to deploy it`,
			filepath.Base(override), fromWorkingDir(main), fromWorkingDir(override))
	}
	return []string{main, override}, nil
}

func fromWorkingDir(path string) string {
	dir, _ := os.Getwd() // without it, the path stays absolute
	return shellword.Quote(nameIn(dir, path))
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
	if o.isStream(main) || o.Dir != "" && len(o.Files) > 0 {
		return filepath.Abs(o.Dir)
	}
	return filepath.Abs(filepath.Dir(main))
}

func (in *input) readDocument(o Options, name string) (_ document, err error) {
	if !o.isStream(name) {
		return in.readLocalDocument(name)
	}
	content, read := o.Streams[name]
	if !read {
		content, err = localfile.ReadStream(name, o.Stdin, maxFile)
	} else if len(content) > maxFile {
		err = localfile.ErrTooLarge
	}
	if name = localfile.DisplayName(name); err != nil {
		return document{}, fmt.Errorf("%s: %w", name, err)
	}
	return document{name: name, path: "-", content: withoutEmptyEnd(content)}, nil
}

// withoutEmptyEnd removes a final "---" that only comments follow, which compose-go refuses.
func withoutEmptyEnd(content []byte) []byte {
	return regexp.MustCompile(`\n---(\s|\s#.*)*\z`).ReplaceAll(content, []byte("\n"))
}

func (in *input) readLocalDocument(name string) (document, error) {
	abs, err := filepath.Abs(name)
	if err != nil {
		return document{}, err
	}
	content, err := in.memory.read(abs, maxFile)
	if err != nil {
		return document{}, fmt.Errorf("%s: %w", name, err)
	}
	return document{name: name, path: abs, content: withoutEmptyEnd(content)}, nil
}
