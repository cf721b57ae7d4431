package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gofrs/flock"
	"helm.sh/helm/v4/pkg/helmpath"
	"helm.sh/helm/v4/pkg/registry"
	"helm.sh/helm/v4/pkg/repo/v1"
	"sigs.k8s.io/yaml"

	"shoal/internal/text/lazyregexp"
)

func configPath(o Options) (string, error) {
	if path := cmp.Or(o.RepositoryConfig, os.Getenv("HELM_REPOSITORY_CONFIG")); path != "" {
		return path, nil
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("%w; use --repository-config", err)
	}
	return filepath.Join(dir, "shoal", "repositories.yaml"), nil
}

func cacheDir(o Options) (string, error) {
	if dir := cmp.Or(o.RepositoryCache, os.Getenv("HELM_REPOSITORY_CACHE")); dir != "" {
		return dir, nil
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("%w; use --repository-cache", err)
	}
	return filepath.Join(dir, "shoal", "repository"), nil
}

// readConfig returns the added repositories. A user without a home directory has none.
func readConfig(o Options) (*repo.File, error) {
	path, _ := configPath(o) // an empty path does not exist
	file, err := repo.LoadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return repo.NewFile(), nil
	} else if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	file.Repositories = slices.DeleteFunc(file.Repositories, func(e *repo.Entry) bool { return e == nil })
	return file, nil
}

// editConfig changes the list of repositories under the file lock that Helm also takes.
func editConfig(ctx context.Context, o Options, edit func(file *repo.File, path string) error) error {
	path, err := configPath(o)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	lock := flock.New(strings.TrimSuffix(path, filepath.Ext(path)) + ".lock")
	if _, err := lock.TryLockContext(ctx, 50*time.Millisecond); err != nil {
		return fmt.Errorf("lock %s: %w", path, err)
	}
	defer func() { _ = lock.Close() }() // exiting releases it too
	file, err := readConfig(o)
	if err != nil {
		return err
	}
	if err := edit(file, path); err != nil {
		return err
	}
	data, err := yaml.Marshal(file)
	if err != nil {
		return err
	}
	if target, err := filepath.EvalSymlinks(path); err == nil { // such as a link to Helm's file
		path = target
	}
	return replaceFile(path, 0o600, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// Repository is a repository that the user has added.
type Repository struct {
	Name string `json:"name"`
	URL  string `json:"url"`
}

// Repositories lists the added repositories.
func Repositories(o Options) ([]Repository, error) {
	file, err := readConfig(o)
	if err != nil {
		return nil, err
	}
	list := make([]Repository, len(file.Repositories))
	for i, e := range file.Repositories {
		list[i] = Repository{Name: e.Name, URL: redact(e.URL)}
	}
	return list, nil
}

// AddRepository downloads a repository's index, and then stores the repository with the
// credentials and TLS settings of o. Only with replace may its name have another URL.
func AddRepository(ctx context.Context, name, href string, replace bool, o Options) error {
	entry, err := newEntry(name, href, o)
	if err != nil {
		return err
	}
	return editConfig(ctx, o, func(file *repo.File, path string) error {
		old := file.Get(name)
		if old != nil && !replace && (!sameURL(old.URL, href) || old.Username != entry.Username) {
			return fmt.Errorf("repository %s already exists with other settings; replace it with --force-update", name)
		}
		r := repository{name: name, url: href, options: o}
		if err := r.refresh(ctx); err != nil {
			return err
		}
		if err := storePassword(entry, path, o); err != nil {
			return err
		}
		if file.Update(entry); old != nil {
			erasePassword(old, file, o)
		}
		return nil
	})
}

var repositoryName = lazyregexp.New(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,99}$`)

func newEntry(name, href string, o Options) (*repo.Entry, error) {
	if !repositoryName.MatchString(name) {
		return nil, fmt.Errorf("invalid repository name %q: use up to 100 letters, digits, '_', '.' and '-'", redact(name))
	}
	if registry.IsOCI(href) {
		return nil, errors.New("a registry does not need to be added; use oci://HOST/PATH/NAME as the chart")
	}
	u, err := parseHTTPURL(href)
	if err != nil {
		return nil, err
	}
	if u.User != nil {
		return nil, errors.New("the URL must not contain credentials; use --username and --password-stdin")
	}
	e := &repo.Entry{
		Name: name, URL: href, Username: o.Username, PassCredentialsAll: o.PassCredentials,
		CAFile: o.CAFile, CertFile: o.CertFile, KeyFile: o.KeyFile, InsecureSkipTLSVerify: o.InsecureSkipTLSVerify,
	}
	for _, path := range []*string{&e.CAFile, &e.CertFile, &e.KeyFile} {
		if *path != "" {
			if *path, err = filepath.Abs(*path); err != nil {
				return nil, err
			}
		}
	}
	return e, nil
}

// RemoveRepositories removes repositories with their cached indexes and passwords.
func RemoveRepositories(ctx context.Context, names []string, o Options) error {
	dir, err := cacheDir(o)
	if err != nil {
		return err
	}
	return editConfig(ctx, o, func(file *repo.File, _ string) error {
		entries, err := selectEntries(file, names)
		if err != nil {
			return err
		}
		for _, e := range entries {
			file.Remove(e.Name)
			erasePassword(e, file, o)
			for _, cached := range []string{helmpath.CacheIndexFile(e.Name), helmpath.CacheChartsFile(e.Name)} {
				_ = os.Remove(filepath.Join(dir, cached)) // adding the name again overwrites what remains
			}
		}
		return nil
	})
}

// UpdateRepositories downloads the indexes of the named repositories, or of all.
func UpdateRepositories(ctx context.Context, names []string, o Options) error {
	file, err := readConfig(o)
	if err != nil {
		return err
	}
	entries, err := selectEntries(file, names)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		r, err := openRepository(e, o)
		if err == nil {
			err = r.refresh(ctx)
		}
		if errs = append(errs, err); err == nil {
			o.printf("Updated repository %s", e.Name)
		}
	}
	return errors.Join(errs...)
}

// selectEntries returns the named repositories, or all if there are no names.
func selectEntries(file *repo.File, names []string) ([]*repo.Entry, error) {
	if len(names) == 0 {
		if len(file.Repositories) == 0 {
			return nil, errors.New("no repositories; add one with 'shoal app repo add NAME URL'")
		}
		return file.Repositories, nil
	}
	var entries []*repo.Entry
	for _, name := range names {
		if !file.Has(name) {
			return nil, fmt.Errorf("no repository named %q; see 'shoal app repo ls'", name)
		}
		entries = append(entries, file.Get(name))
	}
	return entries, nil
}
