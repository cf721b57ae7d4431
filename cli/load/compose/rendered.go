package compose

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/compose-spec/compose-go/v2/format"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"shoal/cli/localfile"
)

// Rendered are compose documents that exist only in memory, such as those of a chart.
type Rendered struct {
	Stack     string
	Documents []Document
	// Files holds every file that the documents may refer to, by slash-separated path.
	Files map[string][]byte
}

// Document is one YAML document. Messages use its name and the lines of its nodes.
type Document struct {
	Name string
	Root *yaml.Node
}

// LoadRendered is like [Load], but does not interpolate and reads neither the file system nor
// the environment. The caller must have refused include, extends.file and build.
func LoadRendered(ctx context.Context, r Rendered) (*Project, error) {
	in := &input{env: types.Mapping{}, rendered: &r}
	for _, d := range r.Documents {
		content, err := yaml.Marshal(d.Root)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", d.Name, err)
		}
		in.files = append(in.files, document{name: d.Name, path: d.Name, content: content, node: d.Root})
	}
	return in.load(ctx, newScan(in), r.Stack)
}

// readFile returns a file that a document refers to.
func (in *input) readFile(name string, maxBytes int64) ([]byte, error) {
	if in.memory.replays {
		return nil, errNotStored
	}
	if in.rendered == nil {
		return localfile.Read(name, maxBytes)
	}
	content, ok := in.rendered.Files[filepath.ToSlash(name)]
	if !ok {
		return nil, fmt.Errorf("%w in the chart", localfile.ErrMissing)
	}
	return content, nil
}

// readEnvFile is readFile for a file of variables or labels, or a seccomp profile, which the stack stores.
func (in *input) readEnvFile(name string, maxBytes int64) ([]byte, error) {
	if in.rendered == nil {
		return in.memory.readEnvFile(name, maxBytes)
	}
	return in.readFile(name, maxBytes)
}

// sharesExternal reports whether two charts refer to one external network, each by its own key.
func (c *converter) sharesExternal(key, other string) bool {
	return c.in.rendered != nil && bool(c.p.Networks[key].External) && bool(c.p.Networks[other].External)
}

// BindSource returns the host path of a mount in the short syntax, if it is a bind mount.
func BindSource(mount string) (string, bool) {
	v, err := format.ParseVolume(mount)
	return v.Source, err == nil && v.Type == types.VolumeTypeBind
}

// DotEnv returns the variables in the .env file of a directory, which need not exist.
func DotEnv(dir string) (map[string]string, error) {
	in := &input{dir: dir, env: types.Mapping{}}
	err := in.readEnv(nil)
	return in.env, err
}
