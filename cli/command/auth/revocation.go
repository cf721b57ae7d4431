package auth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// selectRevoked returns the matching credentials.
func selectRevoked(ctx context.Context, api *client.Client, matches func(access.Credential) bool) ([]access.Credential, error) {
	all, err := api.ListTokens(ctx)
	return slices.DeleteFunc(all, func(c access.Credential) bool { return !matches(c) }), err
}

// showRevoked prints credentials below a title. It uses standard error, so that the output of a command stays as it is.
func showRevoked(s *command.Shell, title string, credentials []access.Credential) error {
	const columns = "table {{.Name}}\t{{.Type}}\t{{.Role}}\t{{.Owner}}\t{{.Parent}}"
	if len(credentials) == 0 {
		return nil
	}
	fmt.Fprintln(s.Err, title)
	return format.Write(s.Err, format.Tokens(), columns, false, format.TokenRows(credentials, time.Now()))
}

// confirmRevoked shows the credentials that will be revoked. With asks, it fails unless the user agrees.
func confirmRevoked(s *command.Shell, credentials []access.Credential, asks bool) error {
	if err := showRevoked(s, "These credentials will be revoked:", credentials); err != nil || !asks {
		return err
	}
	fmt.Fprintln(s.Err, "To keep a pipeline's token, first run 'shoal token update --owner OWNER NAME'.")
	if !s.Confirm("Continue?") {
		return errors.New("nothing was revoked")
	}
	return nil
}
