package source

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/registry"
	"helm.sh/helm/v4/pkg/repo/v1"

	"shoal/dashboard/catalog"
)

// List returns the newest stable version of each chart that can be installed from a directory,
// the URL of a repository, or an added repository.
func List(ctx context.Context, location string, o Options) (charts []catalog.Chart, _ error) {
	r, err := openListing(ctx, location, o)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(r.index.Entries)) {
		v, err := r.index.Get(name, "")
		if err != nil || v.Type == "library" {
			continue
		}
		c := catalog.Chart{Name: name, Version: v.Version, AppVersion: v.AppVersion, Description: v.Description, Keywords: v.Keywords, Ref: name, Repo: r.url}
		if r.url == "" {
			c.Ref = v.URLs[0]
		}
		charts = append(charts, c)
	}
	if len(charts) == 0 {
		return nil, errors.New("it has no chart with a stable version: name a repository, or a directory that contains charts")
	}
	return charts, nil
}

// openListing returns a repository with its index. That of a directory has no URL.
func openListing(ctx context.Context, location string, o Options) (r *repository, err error) {
	info, errStat := os.Stat(location)
	address, errURL := url.Parse(location)
	switch {
	case errStat == nil && info.IsDir():
		return indexDirectory(location, o)
	case registry.IsOCI(location):
		return nil, errors.New("a registry cannot list its charts: pull them into a directory with 'shoal app pull'")
	case errURL == nil && address.User != nil:
		return nil, errors.New("the URL has credentials, which pages would show: store them with 'shoal app repo add', and give that name")
	case strings.Contains(location, "://"):
		r, err = repositoryByURL(location, o)
	case strings.ContainsAny(location, `/\`):
		return nil, fmt.Errorf("%s is not a directory", location)
	default:
		r, err = repositoryByName(location, o)
	}
	if err != nil {
		return nil, err
	}
	return r, r.refresh(ctx)
}

func indexDirectory(dir string, o Options) (*repository, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	index := repo.NewIndexFile()
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if _, err := os.Stat(filepath.Join(path, "Chart.yaml")); err != nil && filepath.Ext(path) != ".tgz" {
			continue
		}
		c, err := load(path)
		if err == nil {
			err = index.MustAdd(c.Metadata, path, "", "")
		}
		if err != nil {
			o.printf("WARNING: skipping %s: %v", path, err)
		}
	}
	index.SortEntries()
	return &repository{index: index}, err
}
