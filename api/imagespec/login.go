// Package imagespec defines the cluster's registry logins and the builds that its nodes run.
package imagespec

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/distribution/reference"

	"shoal/api/access"
	"shoal/internal/text/lazyregexp"
)

// LoginsPath is the collection of registry logins.
const LoginsPath = "/shoal/v1/registries"

// DockerHub is the registry of images whose names have no host.
const DockerHub = "docker.io"

// MaxPasswordBytes has room for the JSON key of a cloud account.
const MaxPasswordBytes = 16 << 10

// LoginSpec says how the cluster logs in to a registry, and for which stacks.
type LoginSpec struct {
	Registry string // HOST or HOST:PORT
	Username string `json:",omitempty"`
	// Program is the NAME of a docker-credential-NAME that the leader runs for the user name and the password.
	Program string `json:",omitempty"`
	// Stacks are name patterns with * and ?. Without any, the login covers all services.
	Stacks []string `json:",omitempty"`
}

// LoginRequest creates or replaces a login. Without Stacks, a login keeps those that it has.
type LoginRequest struct {
	LoginSpec
	Password string `json:",omitempty"`
}

// Login is a login without its password.
type Login struct {
	LoginSpec
	Failure LoginFailure `json:",omitzero"`
}

// LoginFailure is why the last check of a login failed.
type LoginFailure struct {
	Error string
	Since time.Time
	// Refused means that the registry rejected the credentials. Otherwise it or the program did not respond.
	Refused bool `json:",omitempty"`
}

// Covers reports whether a stack may use the login. Services outside stacks have the empty name.
func (s LoginSpec) Covers(stack string) bool {
	return access.Rights{Role: access.Deployer, Stacks: s.Stacks}.Covers(stack)
}

var programName = lazyregexp.New(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,63}$`)

// Validate reports the first invalid field.
func (r LoginRequest) Validate() error {
	hasPassword := r.Username != "" || r.Password != ""
	switch {
	case r.Registry == "" || RegistryOf(r.Registry+"/image") != r.Registry:
		return fmt.Errorf("invalid registry %.60q: use the HOST or HOST:PORT that image names begin with, such as ghcr.io or docker.io", r.Registry)
	case r.Program != "" && hasPassword:
		return errors.New("specify either a program, or a user name and a password")
	case r.Program != "" && !programName.MatchString(r.Program):
		return fmt.Errorf("invalid program %.60q: use the NAME of a docker-credential-NAME in the daemon's PATH, such as ecr-login", r.Program)
	case r.Program == "" && (r.Username == "" || r.Password == ""):
		return errors.New("specify a user name and a password, or a program")
	case len(r.Username)+len(r.Password) > MaxPasswordBytes:
		return fmt.Errorf("the user name and the password exceed %d KiB: check that the input has only the password", MaxPasswordBytes>>10)
	}
	return access.Rights{Role: access.Deployer, Stacks: r.Stacks}.Validate()
}

// RegistryOf returns the registry of an image, or "" if its name is invalid.
func RegistryOf(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return ""
	}
	return strings.ToLower(reference.Domain(named))
}

// NormalizeRegistry accepts the forms that docker login does, such as URLs.
func NormalizeRegistry(address string) string {
	host := strings.ToLower(address)
	host = strings.TrimPrefix(host, "https://")
	host = strings.TrimPrefix(host, "http://")
	host, _, _ = strings.Cut(host, "/")
	if host == "index.docker.io" || host == "registry-1.docker.io" {
		return DockerHub
	}
	return host
}

// ServerAddress returns the name under which Docker keeps the credentials of a registry.
func ServerAddress(registry string) string {
	if registry == DockerHub {
		return "https://index.docker.io/v1/"
	}
	return registry
}
