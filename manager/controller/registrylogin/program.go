package registrylogin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strings"
	"time"

	"github.com/docker/docker/api/types/registry"

	"shoal/api/imagespec"
	"shoal/internal/text/plain"
)

const (
	programTimeout = 30 * time.Second
	// tokenUser is the user name with which a credential program returns an identity token.
	tokenUser = "<token>"
)

// runProgram gets credentials with the protocol of Docker's credential helpers.
func runProgram(ctx context.Context, spec imagespec.LoginSpec) (registry.AuthConfig, error) {
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	name := "docker-credential-" + spec.Program
	address := imagespec.ServerAddress(spec.Registry)
	program := exec.CommandContext(ctx, name, "get") //nolint:gosec // an admin chose it, and the name is no path
	program.Stdin = strings.NewReader(address)
	program.WaitDelay = time.Second
	if account, err := user.Current(); err == nil && os.Getenv("HOME") == "" { // systemd sets none, and programs read their keys there
		program.Env = append(os.Environ(), "HOME="+account.HomeDir)
	}
	output, err := program.Output()
	if err != nil {
		return registry.AuthConfig{}, describeFailure(ctx, name, output, err)
	}
	var found struct{ Username, Secret string }
	isValid := len(output) <= imagespec.MaxPasswordBytes && json.Unmarshal(output, &found) == nil && found.Secret != ""
	if !isValid {
		return registry.AuthConfig{}, fmt.Errorf("%s did not print a JSON object of at most %d KiB with Username and Secret", name, imagespec.MaxPasswordBytes>>10)
	}
	if found.Username == tokenUser {
		return registry.AuthConfig{ServerAddress: address, IdentityToken: found.Secret}, nil
	}
	return registry.AuthConfig{ServerAddress: address, Username: found.Username, Password: found.Secret}, nil
}

// describeFailure leaves out the program's output, which may have a secret, unless it is the protocol's own error.
func describeFailure(ctx context.Context, name string, output []byte, err error) error {
	const noCredentials = "credentials not found in native keychain"
	host, _ := os.Hostname() // the message is useful without it
	host = plain.Line(host, 64)
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return fmt.Errorf("%s is not installed on manager %s: install it in /usr/local/bin on every manager", name, host)
	case ctx.Err() != nil:
		return fmt.Errorf("%s did not finish within %s on manager %s", name, programTimeout, host)
	case strings.TrimSpace(string(output)) == noCredentials:
		return fmt.Errorf("%s has no credentials for this registry on manager %s", name, host)
	}
	return fmt.Errorf("%s failed on manager %s (%w): give it the registry's name on standard input there, with the argument get, to see why", name, host, err)
}
