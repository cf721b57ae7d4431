package kube

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"shoal/cli/localfile"
	"shoal/internal/text/textfile"
)

// maxInputBytes limits the size of all manifests together.
const maxInputBytes = 8 << 20

// Input is what the files of a deploy turned out to be.
type Input struct {
	// Manifests is nil if the files are not Kubernetes manifests.
	Manifests []File
	// Streams is the content of the files that cannot be read again, by name.
	Streams map[string][]byte
}

// Read reads files, streams, and the YAML and JSON files directly in directories. A regular
// file that cannot be read is an error only if another one is a manifest.
func Read(names []string, stdin io.Reader) (in Input, err error) {
	in.Streams = map[string][]byte{}
	var files []File
	var failure error
	size := 0
	for _, name := range expand(names) {
		if localfile.IsEncrypted(name) {
			return in, fmt.Errorf("%s: compose files and manifests cannot be encrypted: encrypt the file of a secret, an env_file, or the values of a chart", name)
		}
		content, read := in.Streams[name]
		if !localfile.IsStream(name) {
			content, err = localfile.Read(name, maxInputBytes)
		} else if !read {
			if content, err = localfile.ReadStream(name, stdin, maxInputBytes); err != nil {
				return in, fmt.Errorf("%s: %w", localfile.DisplayName(name), err)
			}
			in.Streams[name] = content
		}
		if err != nil && isOversizedManifest(name) {
			return in, fmt.Errorf("%s: more than %d MiB: put large data in an image", name, maxInputBytes>>20)
		}
		if err != nil {
			failure, err = fmt.Errorf("%s: %w", name, err), nil
			continue
		}
		if size += len(content); size > maxInputBytes {
			return in, fmt.Errorf("%s: the files have more than %d MiB together: put large data in an image", name, maxInputBytes>>20)
		}
		files = append(files, File{Name: localfile.DisplayName(name), Text: string(textfile.ToUTF8(content))})
	}
	if !slices.ContainsFunc(files, func(f File) bool { return IsManifest(f.Text) }) {
		return in, nil
	}
	in.Manifests = files
	return in, failure
}

// isOversizedManifest tells a manifest from a compose file, which has a lower limit, by its beginning.
func isOversizedManifest(name string) bool {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() <= maxInputBytes {
		return false
	}
	head, _ := localfile.ReadStream(name, nil, 64<<10) // returns what it has read, with the error that there is more
	return IsManifest(string(textfile.ToUTF8(head)))
}

// expand replaces each directory with its manifests, as kubectl does. Hidden files, such
// as those that macOS adds to archives, are skipped.
func expand(names []string) (all []string) {
	for _, name := range names {
		var entries []os.DirEntry
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			entries, _ = os.ReadDir(name) // reading it as a file reports the error
		}
		before := len(all)
		for _, e := range entries {
			if !e.IsDir() && e.Name()[0] != '.' && slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(e.Name()))) {
				all = append(all, filepath.Join(name, e.Name()))
			}
		}
		if len(all) == before {
			all = append(all, name)
		}
	}
	return all
}
