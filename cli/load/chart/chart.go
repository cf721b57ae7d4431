// Package chart loads Helm charts and renders them to the content of a release. Helm's SDK
// provides the format, the values and the template engine; the templates render compose files.
//
// A chart may come from anyone, so it can read neither the client's files and environment
// nor the network.
package chart

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/loader/archive"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/ignore"

	"shoal/internal/text/textfile"
	"shoal/internal/text/yamlalias"
)

// Limits on a chart, including the subcharts in it.
const (
	maxChartBytes = 100 << 20
	maxNesting    = 64 // directories and archives within each other
)

var errTooLarge = fmt.Errorf("the chart and its dependencies exceed %d MiB when unpacked: list large files in .helmignore", maxChartBytes>>20)

// Chart is a loaded chart with its dependencies.
type Chart struct {
	helm     *helmchart.Chart
	digest   string
	warnings []string
}

// Load reads a chart from a directory or an archive.
func Load(path string) (*Chart, error) {
	c, err := load(path)
	if err != nil {
		return nil, fmt.Errorf("load chart %s: %w", path, err)
	}
	return c, nil
}

// Helm returns the chart in Helm's representation.
func (c *Chart) Helm() *helmchart.Chart { return c.helm }

func load(name string) (*Chart, error) {
	var r fileReader
	if err := r.read(name); err != nil {
		return nil, err
	}
	return r.chart()
}

func (r *fileReader) chart() (*Chart, error) {
	slices.SortStableFunc(r.files, func(a, b *archive.BufferedFile) int { return cmp.Compare(a.Name, b.Name) })
	hash := sha256.New()
	for _, f := range r.files {
		fmt.Fprintf(hash, "%q %x\n", f.Name, sha256.Sum256(f.Data))
	}
	c := &Chart{digest: fmt.Sprintf("sha256:%x", hash.Sum(nil))}
	var err error
	c.warnings = captureWarnings(func() { c.helm, err = loader.LoadFiles(r.files) })
	if _, invalid := errors.AsType[helmchart.ValidationError](err); invalid {
		return nil, fmt.Errorf("%s: %w", chartFile, err)
	}
	if err != nil {
		return nil, err
	}
	if v := c.helm.Metadata.APIVersion; v != helmchart.APIVersionV1 && v != helmchart.APIVersionV2 {
		return nil, fmt.Errorf("%s: apiVersion %q is not supported: use v2", chartFile, v)
	}
	return c, nil
}

const (
	chartFile  = "Chart.yaml"
	valuesFile = "values.yaml"
	schemaFile = "values.schema.json"
	notesFile  = "NOTES.txt"
)

// fileReader collects the files of a chart. Unlike Helm's loaders, it follows no link out
// of a directory, and applies one size limit to all nested archives.
type fileReader struct {
	files   []*archive.BufferedFile
	size    int64
	aliases yamlalias.Budget
}

func (r *fileReader) read(name string) error {
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("no such file or directory")
	case err != nil:
		return err
	case info.IsDir():
		return r.readDirectory(name)
	case !info.Mode().IsRegular():
		return errors.New("not a directory or a regular file")
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := archive.EnsureArchive(name, f); err != nil {
		return fmt.Errorf("expected a chart directory or a .tgz archive: %w", err)
	}
	return r.readArchive("", f)
}

func (r *fileReader) readArchive(prefix string, in io.Reader) error {
	files, err := archive.LoadArchiveFiles(in)
	if err != nil {
		return err
	}
	for _, f := range files {
		f.Name = prefix + f.Name
		if err := r.add(f); err != nil {
			return err
		}
	}
	return nil
}

func (r *fileReader) readDirectory(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, chartFile)); err != nil {
		return fmt.Errorf("the directory has no %s: create a chart with 'shoal app create'", chartFile)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	rules := ignore.Empty()
	if info, err := root.Stat(ignore.HelmIgnore); err == nil && info.Mode().IsRegular() {
		data, err := root.ReadFile(ignore.HelmIgnore)
		if err == nil {
			rules, err = ignore.Parse(bytes.NewReader(textfile.ToUTF8(data)))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", ignore.HelmIgnore, err)
		}
	}
	rules.AddDefaults()
	return r.walk(root, ".", rules)
}

func (r *fileReader) walk(root *os.Root, dir string, rules *ignore.Rules) error {
	entries, err := fs.ReadDir(root.FS(), dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		info, err := root.Stat(name)
		if err != nil {
			if link, err := entry.Info(); err == nil && rules.Ignore(name, link) {
				continue
			}
			return fmt.Errorf("%w: a symbolic link must be relative and stay inside the chart; copy the file, or use a file:// dependency", err)
		}
		if rules.Ignore(name, info) {
			continue
		}
		if info.IsDir() {
			err = r.walk(root, name, rules)
		} else {
			err = r.readFile(root, name, info)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *fileReader) readFile(root *os.Root, name string, info fs.FileInfo) error {
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file: remove it, or list it in .helmignore", name)
	}
	if r.size+info.Size() > maxChartBytes {
		return errTooLarge
	}
	data, err := root.ReadFile(name)
	if err != nil {
		return err
	}
	return r.add(&archive.BufferedFile{Name: name, ModTime: info.ModTime(), Data: bytes.TrimPrefix(data, []byte("\uFEFF"))})
}

func (r *fileReader) add(f *archive.BufferedFile) error {
	if r.size += int64(len(f.Data)); r.size > maxChartBytes {
		return errTooLarge
	}
	if strings.Count(f.Name, "/") > maxNesting {
		return fmt.Errorf("directories or subcharts are nested more than %d levels deep", maxNesting)
	}
	switch name := withinChart(f.Name); {
	case path.Dir(name) == "charts" && path.Ext(name) == ".tgz" && !strings.ContainsAny(path.Base(name)[:1], "._"):
		if err := r.readArchive(f.Name+".d/", bytes.NewReader(f.Data)); err != nil {
			return fmt.Errorf("%s: %w", path.Base(name), err)
		}
		return nil
	case name == valuesFile:
		f.Data = textfile.ToUTF8(f.Data)
		if _, err := parseValues(f.Name, f.Data); err != nil {
			return err
		}
	case name == chartFile, name == schemaFile, strings.HasPrefix(name, "templates/"):
		f.Data = textfile.ToUTF8(f.Data)
	}
	if err := r.spendAliases(f); err != nil {
		return err
	}
	r.files = append(r.files, f)
	return nil
}

// spendAliases counts the aliases of the files that Helm's loader parses.
func (r *fileReader) spendAliases(f *archive.BufferedFile) error {
	parsed := []string{chartFile, valuesFile, "Chart.lock", "requirements.yaml", "requirements.lock"}
	if !slices.Contains(parsed, withinChart(f.Name)) {
		return nil
	}
	if err := r.aliases.Spend(string(f.Data)); err != nil {
		return fmt.Errorf("%s: %w", f.Name, err)
	}
	return nil
}

// withinChart returns a path relative to the innermost chart that contains it.
func withinChart(name string) string {
	for {
		parts := strings.SplitN(name, "/", 3)
		if len(parts) < 3 || parts[0] != "charts" {
			return name
		}
		name = parts[2]
	}
}

// rawFile returns a file of a chart as it was read, or nil.
func rawFile(c *helmchart.Chart, name string) []byte {
	for _, f := range c.Raw {
		if f.Name == name {
			return f.Data
		}
	}
	return nil
}
