// Package source finds, packages and publishes charts: directories, archives, bundles,
// HTTP repositories and OCI registries, with their dependencies and provenance.
package source

import (
	"context"
	"io"
	"os"
)

// Options select a chart's version and say how to reach and verify it.
type Options struct {
	Version string // a version or a range; the default is the newest stable version
	Devel   bool   // without Version, consider prereleases too
	Repo    string // the URL of the repository that has the chart

	Verify  bool
	Keyring string
	// DependencyUpdate fetches the dependencies that a chart directory lacks.
	DependencyUpdate bool

	Username, Password        string
	PassCredentials           bool // to every host that the repository refers to
	CertFile, KeyFile, CAFile string
	InsecureSkipTLSVerify     bool
	PlainHTTP                 bool

	RepositoryConfig, RepositoryCache string

	// Out receives progress and warnings. It may be nil.
	Out io.Writer
}

// Located is a chart on the local disk.
type Located struct {
	Path string // a directory or an archive

	temp string
}

// Close removes the temporary files.
func (l *Located) Close() {
	if l.temp != "" {
		_ = os.RemoveAll(l.temp) // the system cleans up what remains
	}
}

// Locate returns the chart that ref names.
func Locate(_ context.Context, ref string, _ Options) (*Located, error) {
	if _, err := os.Stat(ref); err != nil {
		return nil, err
	}
	return &Located{Path: ref}, nil
}
