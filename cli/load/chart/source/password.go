package source

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/docker/cli/cli/config"
	"github.com/docker/cli/cli/config/credentials"
	"github.com/docker/cli/cli/config/types"
	"helm.sh/helm/v4/pkg/repo/v1"
)

// credentialStore returns the Docker credential helper for a repository's host, or nil.
func credentialStore(e *repo.Entry, o Options) credentials.Store {
	file := config.LoadDefaultConfigFile(cmp.Or(o.Out, io.Discard))
	helper := cmp.Or(file.CredentialHelpers[credentials.ConvertToHostname(e.URL)], file.CredentialsStore)
	if helper == "" {
		return nil
	}
	return credentials.NewNativeStore(file, helper)
}

// credentialKey has a path, so that it differs from the key of a registry on the same host.
func credentialKey(e *repo.Entry) string { return strings.TrimSuffix(e.URL, "/") + "/index.yaml" }

// storePassword saves o.Password in the credential helper or, without one, in e.
func storePassword(e *repo.Entry, configPath string, o Options) error {
	if e.Username == "" {
		return nil
	}
	store := credentialStore(e, o)
	if store == nil {
		e.Password = o.Password
		o.printf("WARNING: the password is stored unencrypted in %s, which only you can read; configure a Docker credential helper to avoid this", configPath)
		return nil
	}
	if err := store.Store(types.AuthConfig{ServerAddress: credentialKey(e), Username: e.Username, Password: o.Password}); err != nil {
		return fmt.Errorf("store the password of repository %s in Docker's credential helper: %w", e.Name, err)
	}
	return nil
}

func storedPassword(e *repo.Entry, o Options) (string, error) {
	if e.Username == "" || e.Password != "" {
		return e.Password, nil
	}
	store := credentialStore(e, o)
	if store == nil {
		return "", nil
	}
	found, err := store.Get(credentialKey(e))
	if err != nil {
		return "", fmt.Errorf("read the password of repository %s from Docker's credential helper: %w", e.Name, err)
	}
	return found.Password, nil
}

// erasePassword removes the password of a former entry from the credential helper, unless
// a remaining entry uses it.
func erasePassword(e *repo.Entry, remaining *repo.File, o Options) {
	usesHelper := func(other *repo.Entry) bool {
		return other.Username != "" && other.Password == "" && sameURL(other.URL, e.URL)
	}
	if !usesHelper(e) || slices.ContainsFunc(remaining.Repositories, usesHelper) {
		return
	}
	if store := credentialStore(e, o); store != nil {
		if err := store.Erase(credentialKey(e)); err != nil {
			o.printf("WARNING: the password of repository %s remains in Docker's credential helper: %v", e.Name, err)
		}
	}
}
