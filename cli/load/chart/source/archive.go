package source

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/Masterminds/semver/v3"
	"github.com/docker/go-units"
	"helm.sh/helm/v4/pkg/chart/common"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"

	"shoal/cli/load/chart"
)

const provenanceSuffix = ".prov"

// archive is a packaged chart in memory.
type archive struct {
	name       string // of its file, which a signature covers
	data       []byte
	provenance []byte // nil if it is unsigned
}

func archiveName(c *helmchart.Chart) string { return c.Name() + "-" + c.Metadata.Version + ".tgz" }

func load(path string) (*helmchart.Chart, error) {
	c, err := chart.Load(path)
	if err != nil {
		return nil, err
	}
	return c.Helm(), nil
}

// readArchive reads a chart archive and the provenance file next to it.
func readArchive(path string) (*archive, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	data, err := readFile(os.DirFS(filepath.Dir(path)), filepath.Base(path), maxArchiveBytes)
	if err != nil {
		return nil, err
	}
	provenance, err := readFile(os.DirFS(filepath.Dir(path)), filepath.Base(path)+provenanceSuffix, maxProvenanceBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return &archive{name: filepath.Base(path), data: data, provenance: provenance}, nil
}

func readFile(files fs.FS, name string, maxBytes int64) ([]byte, error) {
	file, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it is only read
	data, err := io.ReadAll(io.LimitReader(file, maxBytes+1))
	if int64(len(data)) > maxBytes {
		return nil, fmt.Errorf("%s exceeds the limit of %s", name, units.BytesSize(float64(maxBytes)))
	}
	return data, err
}

// load goes through a file, so that the limits of chart.Load apply.
func (a *archive) load() (*helmchart.Chart, error) {
	l, err := (&archive{name: "chart.tgz", data: a.data}).locate()
	if err != nil {
		return nil, err
	}
	defer l.Close()
	c, err := load(l.Path)
	if err != nil {
		return nil, errors.New(strings.ReplaceAll(err.Error(), l.Path, a.name))
	}
	return c, nil
}

// checkIdentity stops a server from substituting another validly signed chart. A version
// that is not a semantic version, such as a digest, matches any.
func checkIdentity(c *helmchart.Chart, name, version string) error {
	want, err := semver.NewVersion(version)
	if got, _ := semver.NewVersion(c.Metadata.Version); c.Name() != name || err == nil && !want.Equal(got) {
		return fmt.Errorf("requested chart %s %s, but received %s %s", name, version, c.Name(), c.Metadata.Version)
	}
	return nil
}

// save writes the archive and its provenance file to dir, and returns the archive's path.
func (a *archive) save(dir string) (string, error) {
	if !filepath.IsLocal(a.name) || filepath.Base(a.name) != a.name {
		return "", fmt.Errorf("invalid archive name %q", a.name)
	}
	path := filepath.Join(dir, a.name)
	if err := writeFile(path, a.data); err != nil {
		return "", err
	}
	if a.provenance == nil {
		return path, nil
	}
	return path, writeFile(path+provenanceSuffix, a.provenance)
}

// locate saves the archive in a temporary directory.
func (a *archive) locate() (*Located, error) {
	temp, err := os.MkdirTemp("", "shoal-chart-")
	if err != nil {
		return nil, err
	}
	l := &Located{temp: temp}
	if l.Path, err = a.save(temp); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

func writeFile(path string, data []byte) error {
	return replaceFile(path, 0o644, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// replaceFile writes a file under a temporary name, so that a failure leaves the old one in place.
func replaceFile(path string, mode fs.FileMode, write func(io.Writer) error) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("cannot write %s: it is not a regular file", path)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }() // fails after the rename
	if err := errors.Join(write(file), file.Chmod(mode), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}

// pack archives a chart, which it modifies. The bytes depend only on the chart's content
// and on SOURCE_DATE_EPOCH.
func pack(c *helmchart.Chart) (*archive, error) {
	modTime := time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)
	if epoch := os.Getenv("SOURCE_DATE_EPOCH"); epoch != "" {
		seconds, err := strconv.ParseUint(epoch, 10, 33)
		if err != nil {
			return nil, fmt.Errorf("invalid SOURCE_DATE_EPOCH %q: expected seconds since 1970", epoch)
		}
		modTime = time.Unix(int64(seconds), 0)
	}
	if err := arrangeSubcharts(c); err != nil {
		return nil, err
	}
	c.StampModTimes(modTime)
	temp, err := os.MkdirTemp("", "shoal-chart-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(temp) }() // the system cleans up what remains
	path, err := chartutil.Save(c, temp)
	if err != nil {
		return nil, fmt.Errorf("package chart %s: %w", c.Name(), err)
	}
	return readArchive(path)
}

// arrangeSubcharts sorts subcharts, which Helm loads in random order. Helm also saves them
// in directories by name, so further versions of a subchart become nested archives.
func arrangeSubcharts(c *helmchart.Chart) error {
	sorted := slices.SortedFunc(slices.Values(c.Dependencies()), func(a, b *helmchart.Chart) int {
		return cmp.Or(cmp.Compare(a.Name(), b.Name()), cmp.Compare(a.Metadata.Version, b.Metadata.Version))
	})
	c.SetDependencies()
	for i, sub := range sorted {
		if i == 0 || sub.Name() != sorted[i-1].Name() {
			if err := arrangeSubcharts(sub); err != nil {
				return err
			}
			c.AddDependency(sub)
			continue
		}
		a, err := pack(sub)
		if err != nil {
			return err
		}
		c.Files = append(c.Files, &common.File{Name: chartutil.ChartsDir + "/" + a.name, Data: a.data})
	}
	return nil
}

// PackageOptions say how to package a chart.
type PackageOptions struct {
	Destination         string // a directory
	Version, AppVersion string // replace those in Chart.yaml
	Signer              *Signer
}

// Package writes the archive of a chart directory, and returns its path.
func Package(dir string, o PackageOptions) (string, error) {
	c, err := loadComplete(dir)
	if err != nil {
		return "", err
	}
	if _, err := semver.NewVersion(o.Version); o.Version != "" && err != nil {
		return "", fmt.Errorf("invalid --version %q: expected a semantic version, such as 1.2.3", o.Version)
	}
	c.Metadata.Version = cmp.Or(o.Version, c.Metadata.Version)
	c.Metadata.AppVersion = cmp.Or(o.AppVersion, c.Metadata.AppVersion)
	a, err := pack(c)
	if err != nil {
		return "", err
	}
	if o.Signer != nil {
		if a.provenance, err = o.Signer.sign(a, c.Metadata); err != nil {
			return "", err
		}
	}
	path, err := a.save(o.Destination)
	if err != nil || a.provenance != nil {
		return path, err
	}
	// Push would upload the signature of an earlier archive.
	if err := os.Remove(path + provenanceSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return path, nil
}

// PullOptions say where Pull stores a chart.
type PullOptions struct {
	Destination string
	Untar       bool
	UntarDir    string // relative to Destination
}

// Pull downloads a chart, and returns the path of its archive or directory.
func Pull(ctx context.Context, ref string, o Options, to PullOptions) (string, error) {
	a, err := download(ctx, ref, o)
	if err != nil {
		return "", err
	}
	c, err := a.load()
	if err != nil {
		return "", err
	}
	if o.WithProvenance && a.provenance == nil {
		o.printf("WARNING: %s has no provenance file", a.name)
	}
	if filepath.Ext(a.name) != ".tgz" { // a server must not choose arbitrary file names
		a.name = archiveName(c)
	}
	if !to.Untar {
		return a.save(to.Destination)
	}
	parent := to.UntarDir
	if !filepath.IsAbs(parent) {
		parent = filepath.Join(to.Destination, parent)
	}
	dir := filepath.Join(parent, c.Name())
	if _, err := os.Lstat(dir); err == nil {
		return "", fmt.Errorf("%s already exists; remove it or use --untardir", dir)
	}
	if parent, err = filepath.Abs(parent); err != nil { // Expand refuses a root that starts with ".."
		return "", err
	}
	return dir, chartutil.Expand(parent, bytes.NewReader(a.data))
}
