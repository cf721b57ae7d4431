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
	"github.com/docker/cli/cli/context/store"
)

// defaultContext is Docker's name for using DOCKER_HOST instead of a stored context.
const defaultContext = "default"

func dockerConfigDir(getenv func(string) string) string {
	return cmp.Or(getenv(config.EnvOverrideConfigDir), config.Dir())
}

// fromDocker selects the host that the docker CLI would use, unless that is the local engine.
func (h Host) fromDocker(getenv func(string) string) (Host, error) {
	if getenv("DOCKER_HOST") != "" {
		return h.fromContext(getenv, defaultContext)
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

// fromContext reads the address and TLS files of a Docker context.
func (h Host) fromContext(getenv func(string) string, name string) (Host, error) {
	if name == defaultContext {
		if h.Addr = getenv("DOCKER_HOST"); h.Addr != "" {
			h.origin = "DOCKER_HOST"
		}
		return h.withCertificates(cmp.Or(getenv("DOCKER_CERT_PATH"), dockerConfigDir(getenv))), nil
	}
	contexts := store.New(filepath.Join(dockerConfigDir(getenv), "contexts"), store.NewConfig(nil,
		store.EndpointTypeGetter(docker.DockerEndpoint, func() any { return &docker.EndpointMeta{} })))
	metadata, err := contexts.GetMetadata(name)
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
	h.Addr, h.origin = endpoint.Host, fmt.Sprintf("context %q", name)
	return h.withCertificates(filepath.Join(contexts.GetStorageInfo(name).TLSPath, docker.DockerEndpoint)), nil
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
