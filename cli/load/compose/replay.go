package compose

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/stackspec"
	"shoal/cli/load/build"
	"shoal/cli/load/problem"
	"shoal/cli/localfile"
)

// errNotStored is for a file that a replay needs.
var errNotStored = fmt.Errorf("%w among those that the stack has stored: deploy from a checkout", localfile.ErrMissing)

// links are the references of a replay's files to other files that compose-go reads.
type links struct {
	exist bool
	// ascents counts the ".." in them.
	ascents int
}

// checkReplayedPaths refuses the paths in a document that compose-go would resolve on this machine.
func (s *scan) checkReplayedPaths(src *source, p path, value any) {
	if !s.in.memory.replays {
		return
	}
	switch v := value.(type) {
	case map[string]any:
		for key, below := range v {
			s.checkReplayedPaths(src, p.next(key), below)
		}
	case []any:
		for i, item := range v {
			s.checkReplayedPaths(src, p.item(i), item)
		}
	case string:
		s.checkReplayedPath(src, p, v)
	}
}

func (s *scan) checkReplayedPath(src *source, p path, text string) {
	parts := p.parts()
	isEnvFile := slices.Contains(parts, "env_file")
	isDisabled := isEnvFile && text == "/dev/null"
	isExtended := strings.HasSuffix(string(p), string(at("", "extends", "file")))
	isLink := isExtended || parts[0] == "include" && !isDisabled
	isPath := isLink || isEnvFile || slices.Contains(parts, "volumes") || slices.Contains(parts, "label_file")
	switch {
	case isPath && strings.HasPrefix(text, "~"):
		s.fail(src, p, s.nearest(src, p), "~ differs between machines: deploy from a checkout, or write the path without it")
	case isLink && filepath.IsAbs(text):
		s.fail(src, p, s.nearest(src, p), "an absolute path differs between machines: deploy from a checkout, or make it relative")
	case isLink:
		s.in.memory.links.exist = true
		s.in.memory.links.ascents += strings.Count(text, "..")
	}
}

// checkReplayedMount refuses a bind mount for which the last deploy has not looked into its checkout.
func (c *converter) checkReplayedMount(p path, v types.ServiceVolumeConfig) {
	m := &c.in.memory
	if _, isStored := m.storedMount(v.Source); !m.replays || isStored {
		return
	}
	if c.origin.relative[v.Source] || !c.origin.writes(v.Source) {
		c.failAt(p, v.Target, "the stack has not stored what is at the source of %s: deploy from a checkout", v.Target)
	}
}

// stage writes the included and extended files of a replay below a temporary root, because compose-go reads them
// from the disk. The env files of included projects stay empty, so that no secret is written. The caller removes
// temporary, which contains root. Both are "" if compose-go reads no file.
func (in *input) stage(o *origin) (temporary, root string, err error) {
	if !in.memory.links.exist {
		return "", "", nil
	}
	if temporary, err = os.MkdirTemp("", "shoal-env-"); err != nil {
		return "", "", err
	}
	root = temporary + strings.Repeat("/_", in.memory.links.ascents) // so deep that no link leaves temporary
	mkdir := func(path string) {
		if err == nil {
			err = os.MkdirAll(root+path, 0o700)
		}
	}
	write := func(path string, data []byte) {
		mkdir(filepath.Dir(path))
		if err == nil {
			err = os.WriteFile(root+path, data, 0o600)
		}
	}
	for _, path := range in.envFiles {
		write(path, nil)
	}
	for _, src := range o.sources {
		mkdir(src.dir)
		write(src.abs, in.memory.files[src.abs])
	}
	return temporary, root, err
}

// withoutRoot removes the root of stage from the paths in a model.
func withoutRoot(value any, root string) any {
	switch v := value.(type) {
	case string:
		return strings.TrimPrefix(v, root)
	case []any:
		for i := range v {
			v[i] = withoutRoot(v[i], root)
		}
	case map[string]any:
		for key := range v {
			v[key] = withoutRoot(v[key], root)
		}
	}
	return value
}

// Uses reports whether the files interpolate a variable, pass it on, or define it in an env_file.
func (p *Project) Uses(name string) bool { return p.uses[name] }

// SelectsImage reports whether a variable is part of the name of an image.
func (p *Project) SelectsImage(name string) bool {
	return slices.ContainsFunc(p.Gaps.Variables, func(v problem.VariableGap) bool { return v.Name == name && v.Key == "image" })
}

// UsesInBuild reports whether a variable reaches the build of an image.
func (p *Project) UsesInBuild(name string) bool {
	isInterpolated := func(v problem.VariableGap) bool { return v.Name == name && v.Key == "build" }
	isArgument := func(b build.Image) bool { return b.Args[name] != nil }
	return slices.ContainsFunc(p.Gaps.Variables, isInterpolated) || slices.ContainsFunc(p.Builds, isArgument)
}

func (m *memory) usedNames() map[string]bool {
	names := map[string]bool{}
	for name := range m.variables.used {
		names[name] = true
	}
	for _, v := range m.variables.ofServices {
		names[v.Name] = true
	}
	return names
}

// plainValue matches a value that every reader of env files takes as it is.
var plainValue = regexp.MustCompile(`^[\w./:@+,=-]*$`)

// FormatVariables returns an env file that gives the variables their values.
func FormatVariables(variables []stackspec.Variable) string {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "\n", `\n`, "\r", `\r`)
	var text strings.Builder
	for _, v := range variables {
		value := v.Value
		if !plainValue.MatchString(value) {
			value = `"` + escape.Replace(value) + `"`
		}
		text.WriteString(v.Name + "=" + value + "\n")
	}
	return text.String()
}

// ParseVariables returns the variables of an env file, as a deploy reads them without any others.
func ParseVariables(data []byte) (map[string]string, error) {
	silenceLibrary()
	f, err := decodeEnvFile(data)
	if err != nil {
		return nil, err
	}
	found := map[string]string{}
	none := func(string) (string, bool) { return "", false }
	if names := f.Incomplete(none); len(names) > 0 {
		return nil, errors.New(incompleteText(names[0]))
	}
	return found, f.Parse(found, none)
}
