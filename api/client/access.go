package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"

	docker "github.com/docker/docker/client"

	"shoal/api/access"
	"shoal/internal/net/pki"
)

// Whoami returns the name and rights of this client's credential.
func (c *Client) Whoami(ctx context.Context) (access.Identity, error) {
	return get[access.Identity](ctx, c, prefix+"/whoami")
}

// CreateToken creates a token or, if the request has a CSR, a certificate with a role.
func (c *Client) CreateToken(ctx context.Context, r access.CreateRequest) (access.CreateResponse, error) {
	return post[access.CreateResponse](ctx, c, prefix+"/tokens", r)
}

// ListTokens returns the tokens and the certificates that have a role, by name.
func (c *Client) ListTokens(ctx context.Context) ([]access.Credential, error) {
	return get[[]access.Credential](ctx, c, prefix+"/tokens")
}

// RemoveToken revokes a token or certificate by name or ID, and ends its open streams.
func (c *Client) RemoveToken(ctx context.Context, ref string) error {
	return c.call(ctx, http.MethodDelete, objectPath("tokens", ref), nil, nil, nil)
}

// withManagerTLS connects to a manager without a client certificate. caFile is optional.
func withManagerTLS(config func(root *x509.Certificate) *tls.Config, caFile string) docker.Opt {
	return func(c *docker.Client) error {
		var root *x509.Certificate
		if caFile != "" {
			data, err := os.ReadFile(caFile) //nolint:gosec // the user names the file
			if err != nil {
				return err
			}
			if root, err = pki.ParseCert(data); err != nil {
				return fmt.Errorf("%s: %w", caFile, err)
			}
		}
		transport, ok := c.HTTPClient().Transport.(*http.Transport)
		if !ok {
			return fmt.Errorf("cannot configure TLS on a %T", c.HTTPClient().Transport)
		}
		transport.TLSClientConfig = config(root)
		return nil
	}
}

// RemoveTokensOf revokes the credentials and login rules of a person, and returns their names. See access.Credential.EndsWith.
func (c *Client) RemoveTokensOf(ctx context.Context, owner string) (names []string, _ error) {
	err := c.call(ctx, http.MethodDelete, prefix+"/tokens"+params{"owner": owner}.encode(), nil, nil, &names)
	return names, err
}

// UpdateToken gives a token or certificate another owner.
func (c *Client) UpdateToken(ctx context.Context, ref string, update access.UpdateRequest) error {
	return c.call(ctx, http.MethodPost, objectPath("tokens", ref), nil, update, nil)
}

// ConfirmTokens records that an admin has reviewed the credentials and login rules after a restore.
func (c *Client) ConfirmTokens(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, prefix+"/token-confirmation", nil, struct{}{}, nil)
}

// Logout revokes the client's token if it is that of a login. Other tokens may have further users.
func (c *Client) Logout(ctx context.Context) error {
	return c.call(ctx, http.MethodDelete, access.LoginPath, nil, nil, nil)
}
