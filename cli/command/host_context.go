package command

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/cli/cli/config"
	"github.com/docker/cli/cli/context/docker"

	"shoal/cli/connect/contexts"
)

func dockerConfigDir(getenv func(string) string) string {
	return cmp.Or(getenv(config.EnvOverrideConfigDir), config.Dir())
}

// fromDocker selects the host that the docker CLI would use, unless that is the local engine.
func (h Host) fromDocker(getenv func(string) string) (Host, error) {
	if getenv("DOCKER_HOST") != "" {
		return h.fromContext(getenv, contexts.Default)
	}
	if name := getenv("DOCKER_CONTEXT"); name != "" {
		return h.fromContext(getenv, name)
	}
	// Like the docker CLI, continue without a configuration that cannot be read.
	if file, err := config.Load(dockerConfigDir(getenv)); err == nil && file.CurrentContext != "" {
		return h.fromContext(getenv, file.CurrentContext)
	}
	return h, nil
}

// fromName selects a context of Docker or of shoal.
func (h Host) fromName(getenv func(string) string, name string) (Host, error) {
	store, err := contexts.Load(dockerConfigDir(getenv))
	if store.IsDockerContext(name) {
		return h.fromContext(getenv, name)
	}
	if c := store.Find(name); c != nil {
		return h.fromStored(c), nil
	}
	if err != nil {
		return h, err
	}
	return h, fmt.Errorf("%w and 'docker context ls'", contexts.NotFound(name))
}

// fromContext reads the address and TLS files of a Docker context.
func (h Host) fromContext(getenv func(string) string, name string) (Host, error) {
	if name == contexts.Default {
		if h.Addr = getenv("DOCKER_HOST"); h.Addr != "" {
			h.origin = "DOCKER_HOST"
		}
		return h.withCertificates(cmp.Or(getenv("DOCKER_CERT_PATH"), dockerConfigDir(getenv))), nil
	}
	store := contexts.Docker(dockerConfigDir(getenv))
	metadata, err := store.GetMetadata(name)
	if errdefs.IsNotFound(err) {
		return h, fmt.Errorf("context %q does not exist: see 'docker context ls'", name)
	}
	if err != nil {
		return h, err
	}
	endpoint, err := docker.EndpointFromContext(metadata)
	if err != nil {
		return h, fmt.Errorf("context %q: %w", name, err)
	}
	h.Addr, h.origin = endpoint.Host, fmt.Sprintf("Docker context %q", name)
	return h.withCertificates(filepath.Join(store.GetStorageInfo(name).TLSPath, docker.DockerEndpoint)), nil
}

// withCertificates takes the TLS files that no flag names from dir, if they exist.
func (h Host) withCertificates(dir string) Host {
	if !strings.HasPrefix(h.Addr, "tcp://") {
		return h
	}
	for name, path := range map[string]*string{"ca.pem": &h.ca, "cert.pem": &h.cert, "key.pem": &h.key} {
		file := filepath.Join(dir, name)
		if _, err := os.Stat(file); err == nil && *path == "" {
			*path = file
		}
	}
	return h
}
