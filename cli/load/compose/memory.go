package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/stackspec"
	"shoal/cli/localfile"
)

// memory has what a stack has stored of its last deploy, and records what this load reads. Its zero value knows nothing.
type memory struct {
	stored stackspec.Inputs
	// replays means that files come only from stored.
	replays bool
	links   links // of a replay
	// dir is input.dir. It is known earlier if there are stored inputs.
	dir string

	files       map[string][]byte // by absolute path
	substituted []string          // the missing files that stored has supplied
	values      []stackspec.InputValue
	unchanged   []string // the values that were not read
	mounts      map[string]stackspec.InputMount
	variables   tracker
}

func put[M ~map[string]V, V any](m *M, key string, value V) {
	if *m == nil {
		*m = M{}
	}
	(*m)[key] = value
}

// withRemembered gives a deploy the files and profiles of the last one, unless it names others.
func (o Options) withRemembered() (Options, error) {
	if o.Stored == nil {
		return o, nil
	}
	stored := o.Stored
	namesFiles := len(o.Files) > 0 || types.NewMapping(o.Env)["COMPOSE_FILE"] != ""
	if !namesFiles && !o.IsSource {
		files, err := o.rememberedFiles()
		if err != nil {
			return o, err
		}
		o.Files = files
		o.remembersFiles = true
	}
	names, err := o.names(types.NewMapping(o.Env))
	if err == nil {
		o.projectDir, err = o.directory(names[0])
	}
	if len(o.EnvFiles) == 0 {
		o.remembersEnvFiles = true
		for _, name := range stored.EnvFiles {
			o.EnvFiles = append(o.EnvFiles, absolute(o.projectDir, filepath.FromSlash(name)))
		}
	}
	if len(o.Profiles) == 0 && !o.IsSource {
		o.Profiles = stored.Profiles
	}
	if err == nil && o.IsStoredByOthers && !o.Replays && !o.IsSource {
		err = o.checkRememberedPaths()
	}
	return o, err
}

func (o Options) rememberedFiles() (paths []string, _ error) {
	names := o.Stored.ComposeFiles
	if len(names) == 0 || slices.Contains(names, "-") {
		return nil, errors.New("the last deploy read its compose file from a pipe: name the files with -c")
	}
	dir := o.Stored.Dir
	if !o.Replays {
		dir = findProject(o.Stored.Subdirectory, names[0])
	}
	for _, name := range names {
		path := absolute(dir, filepath.FromSlash(name))
		if !o.Replays && errors.Is(localfile.Check(path, maxFile), localfile.ErrMissing) {
			return nil, fmt.Errorf("the stack was last deployed from %s, but %s is missing: run this in its checkout, or name the files to deploy with -c",
				strings.Join(names, " and "), path)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// findProject returns the nearest directory that has a compose file, or else the one in which it was expected first.
func findProject(subdirectory, file string) string {
	start, _ := os.Getwd() // without it, the file is reported as missing
	for dir := start; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if project := filepath.Join(dir, subdirectory); first(project, []string{file}) != "" {
			return project
		}
	}
	return filepath.Join(start, subdirectory)
}

// nameOf returns a name for a file that is the same in every checkout.
func (m *memory) nameOf(path string) string { return nameIn(m.dir, path) }

func nameIn(dir, path string) string {
	path, _ = filepath.Abs(path) // there is a working directory, or path is absolute
	relative, _ := filepath.Rel(dir, path)
	return filepath.ToSlash(cmp.Or(relative, path))
}

// read returns a compose file or the env file of an included project, and records it.
func (m *memory) read(path string, maxBytes int64) ([]byte, error) {
	if m.replays {
		return m.readStored(path, errNotStored)
	}
	data, err := localfile.Read(path, maxBytes)
	if err == nil {
		m.record(path, data)
	}
	return data, err
}

// readEnvFile is read for a file whose stored content stands in if it is missing.
func (m *memory) readEnvFile(path string, maxBytes int64) ([]byte, error) {
	data, err := m.read(path, maxBytes)
	if !errors.Is(err, localfile.ErrMissing) {
		return data, err
	}
	if data, err = m.readStored(path, err); err == nil {
		m.substituted = append(m.substituted, m.nameOf(path))
	}
	return data, err
}

func (m *memory) readStored(path string, errMissing error) ([]byte, error) {
	for _, f := range m.stored.Files {
		if f.Name == m.nameOf(path) || f.Name == nameIn(m.stored.Dir, path) { // the second for an absolute path
			m.record(path, f.Data)
			return f.Data, nil
		}
	}
	return nil, errMissing
}

func (m *memory) record(path string, data []byte) {
	path, _ = filepath.Abs(path) // it has been read
	put(&m.files, path, data)
}

// stat finds nothing in a replay.
func (m *memory) stat(path string) (os.FileInfo, error) {
	if m.replays {
		return nil, errNotStored
	}
	return os.Stat(path)
}

// isStream is false in a replay, whose files may have any name.
func (o Options) isStream(name string) bool { return !o.Replays && localfile.IsStream(name) }

// has reports whether read finds a file.
func (m *memory) has(path string) bool {
	if m.replays {
		return m.hasStored(path)
	}
	return localfile.Check(path, maxFile) == nil
}

func (m *memory) hasStored(path string) bool {
	return slices.ContainsFunc(m.stored.Files, func(f stackspec.InputFile) bool { return f.Name == m.nameOf(path) })
}

// keepsValue records the file of a secret or config, and reports whether the stack's value stands in for it.
func (m *memory) keepsValue(name string, o object) bool {
	value := stackspec.InputValue{Name: name, File: m.nameOf(o.File)}
	stored, isKnown := m.storedValue(value)
	value.Digest = stored.Digest
	m.values = append(m.values, value)
	if !isKnown {
		return false
	}
	isMissingSecret := !m.replays && o.kind == "secret" && errors.Is(localfile.Check(o.File, o.most), localfile.ErrMissing)
	if !m.replays && !isMissingSecret {
		return false
	}
	m.substituted = append(m.substituted, value.File)
	m.unchanged = append(m.unchanged, name)
	return true
}

// storedValue returns the secret or config that has had the same file.
func (m *memory) storedValue(value stackspec.InputValue) (stackspec.InputValue, bool) {
	for _, stored := range m.stored.Values {
		if stored.Name == value.Name && stored.File == value.File {
			return stored, true
		}
	}
	return stackspec.InputValue{}, false
}

// recordSecret completes the value that keepsValue has recorded last.
func (m *memory) recordSecret(data []byte) {
	m.values[len(m.values)-1].Digest = stackspec.DigestOfValue(string(data))
}

// mount returns what is at the source of a bind mount.
func (m *memory) mount(source string) stackspec.InputMount {
	found, isKnown := m.mounts[source]
	if isKnown {
		return found
	}
	found.Source = source
	if stored, isStored := m.storedMount(source); m.replays && isStored {
		found = stored
	} else if info, err := m.stat(source); err == nil {
		found.Exists = true
		found.IsDirectory = info.IsDir()
		found.IsEmpty = info.IsDir() && isEmpty(source)
	}
	put(&m.mounts, source, found)
	return found
}

func (m *memory) storedMount(source string) (stackspec.InputMount, bool) {
	i := slices.IndexFunc(m.stored.Mounts, func(o stackspec.InputMount) bool { return o.Source == source })
	if i < 0 {
		return stackspec.InputMount{}, false
	}
	return m.stored.Mounts[i], true
}

// inputs returns what the stack is to store.
func (in *input) inputs(o Options, spec *stackspec.Spec) *stackspec.Inputs {
	m := &in.memory
	out := &stackspec.Inputs{
		Dir: m.dir, Values: m.values,
		Profiles:  slices.DeleteFunc(slices.Clone(o.Profiles), func(name string) bool { return name == "" }),
		Variables: in.variables(), NeedsCheckout: m.variables.isAmbiguous,
	}
	workingDir, _ := os.Getwd() // "" contains nothing
	if relative := nameIn(workingDir, m.dir); o.remembersFiles {
		out.Subdirectory = m.stored.Subdirectory
	} else if filepath.IsLocal(relative) {
		out.Subdirectory = relative
	}
	for _, d := range in.files {
		name := d.path
		if name != "-" {
			name = m.nameOf(name)
		}
		out.ComposeFiles = append(out.ComposeFiles, name)
		out.NeedsCheckout = out.NeedsCheckout || name == "-"
	}
	for _, path := range o.EnvFiles {
		name := m.nameOf(path)
		if filepath.IsAbs(path) && !filepath.IsLocal(name) && !slices.Contains(m.stored.EnvFiles, name) {
			name = path
		}
		out.EnvFiles = append(out.EnvFiles, name)
	}
	for _, path := range slices.Sorted(maps.Keys(m.files)) {
		out.Files = append(out.Files, stackspec.InputFile{Name: m.nameOf(path), Data: m.files[path]})
	}
	for _, source := range slices.Sorted(maps.Keys(m.mounts)) {
		out.Mounts = append(out.Mounts, m.mounts[source])
	}
	for _, s := range spec.Services {
		out.Services = append(out.Services, s.Name)
	}
	m.recordCheckout(o, out)
	return out
}
