package imagebuild

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/go-units"
	"github.com/opencontainers/go-digest"

	"shoal/api/imagespec"
)

// Digest identifies the inputs of a build. Like the builders' caches, it ignores times and the values of secrets.
func Digest(options imagespec.BuildOptions, dockerfile []byte, files Dir) (string, error) {
	secrets := slices.Sorted(maps.Keys(options.Secrets))
	options.Secrets = nil
	options.Credentials = nil
	options.Tags = nil
	options.CurrentBases = nil
	options.Pull = false
	options.PullOnly = ""
	options.BuiltBases = nil
	sum := digest.SHA256.Digester()
	if err := json.NewEncoder(sum.Hash()).Encode(options); err != nil {
		return "", err
	}
	fmt.Fprintf(sum.Hash(), "%d %q %q\n", imagespec.BuildVersion, secrets, dockerfile)
	for _, f := range files {
		fmt.Fprintf(sum.Hash(), "%q %o %q %d\n", f.Name, f.Mode, f.Link, f.Size)
		if err := copyContent(sum.Hash(), f); err != nil {
			return "", err
		}
	}
	return sum.Digest().String(), nil
}

// CheckSize refuses a context above imagespec.MaxContextBytes.
func CheckSize(files Dir) error {
	var total int64
	var largest string
	sizes := map[string]int64{}
	for _, f := range files {
		top, _, _ := strings.Cut(f.Name, "/")
		total += f.Size
		sizes[top] += f.Size
		if sizes[top] > sizes[largest] {
			largest = top
		}
	}
	if total <= imagespec.MaxContextBytes {
		return nil
	}
	return fmt.Errorf("the context has %s, but a builder accepts %s: add what the build does not need to .dockerignore; the largest part is %s with %s",
		units.BytesSize(float64(total)), units.BytesSize(imagespec.MaxContextBytes), largest, units.BytesSize(float64(sizes[largest])))
}

// MaxArchiveBytes is the size of the largest context with the headers of its files.
const MaxArchiveBytes = 2 * imagespec.MaxContextBytes
