package contexts

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/docker/cli/cli/context/docker"
	"github.com/docker/cli/cli/context/store"
	"github.com/gofrs/flock"
	"github.com/moby/sys/atomicwriter"
)

// file is the stored form.
type file struct {
	Current  string    `json:",omitempty"`
	Contexts []Context `json:",omitempty"`
}

// singleFile is the form that clients up to 1.1.0 have stored, without names.
type singleFile struct {
	Login
	// Default precedes the hosts of Login, whose token stays usable.
	Default string
}

// Path returns the file in Docker's configuration directory.
func Path(dir string) string { return filepath.Join(dir, "shoal-login.json") }

// Docker returns the contexts of the docker CLI.
func Docker(dir string) *store.ContextStore {
	return store.New(filepath.Join(dir, "contexts"), store.NewConfig(nil,
		store.EndpointTypeGetter(docker.DockerEndpoint, func() any { return &docker.EndpointMeta{} })))
}

// Load reads the contexts in Docker's configuration directory. After an error, the store is empty.
func Load(dir string) (*Store, error) {
	s := &Store{dir: dir}
	data, _ := os.ReadFile(Path(dir)) // like the docker CLI, continue without a file that cannot be read
	var stored struct {
		file
		singleFile
	}
	if len(data) > 0 && json.Unmarshal(data, &stored) != nil {
		return s, fmt.Errorf("%s is damaged: delete it and log in again", Path(dir))
	}
	s.file = stored.file
	if len(stored.Contexts) > 0 {
		return s, nil
	}
	if len(stored.Hosts) > 0 {
		s.insert(Context{Login: stored.Login})
	}
	if stored.Default != "" {
		s.insert(OverSSH(stored.Default))
	}
	return s, nil
}

// Update changes the stored contexts, while other commands wait.
func Update(dir string, change func(*Store) error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	lock := flock.New(filepath.Join(dir, "shoal-login.lock"), flock.SetPermissions(0o644))
	if err := lock.Lock(); err != nil {
		return err
	}
	defer lock.Close() //nolint:errcheck // the lock also ends with the process
	// A file that cannot be read must not be replaced.
	if _, err := os.ReadFile(Path(dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s, err := Load(dir)
	if err != nil {
		return err
	}
	if err := change(s); err != nil {
		return err
	}
	return s.save()
}

func (s *Store) save() error {
	path := Path(s.dir)
	if len(s.file.Contexts) == 0 {
		return os.RemoveAll(path)
	}
	data, err := json.MarshalIndent(s.file, "", "\t")
	if err != nil {
		return err
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return atomicwriter.WriteFile(path, data, 0o600)
}
