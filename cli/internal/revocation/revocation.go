// Package revocation shows the credentials that a command is about to affect, and asks before it continues.
package revocation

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

// Select returns the matching credentials.
func Select(ctx context.Context, api *client.Client, matches func(access.Credential) bool) ([]access.Credential, error) {
	all, err := api.ListTokens(ctx)
	return slices.DeleteFunc(all, func(c access.Credential) bool { return !matches(c) }), err
}

// Show prints credentials below a title. It uses standard error, so that the output of a command stays as it is.
func Show(s *command.Shell, title string, credentials []access.Credential) error {
	const columns = "table {{.Name}}\t{{.Type}}\t{{.Role}}\t{{.Owner}}\t{{.Parent}}"
	if len(credentials) == 0 {
		return nil
	}
	fmt.Fprintln(s.Err, title)
	return format.Write(s.Err, format.Tokens(), columns, false, format.TokenRows(credentials, time.Now()))
}

// Confirm shows the credentials that will be revoked. With asks, it fails unless the user agrees.
func Confirm(s *command.Shell, credentials []access.Credential, asks bool) error {
	if err := Show(s, "These credentials will be revoked:", credentials); err != nil || !asks {
		return err
	}
	fmt.Fprintln(s.Err, "To keep a pipeline's token, first run 'shoal token update --owner OWNER NAME'.")
	if !s.Confirm("Continue?") {
		return errors.New("nothing was revoked")
	}
	return nil
}
