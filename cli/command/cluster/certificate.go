package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/command/auth"
	"shoal/cli/localfile"
	"shoal/internal/net/pki"
)

const certificateUsage = `Written to %[1]s. Use it with:

    docker -H tcp://%[2]s --tlsverify --tlscacert %[1]s/ca.pem --tlscert %[1]s/cert.pem --tlskey %[1]s/key.pem node ls

Or create a context for docker and shoal:

    docker context create shoal --docker host=tcp://%[2]s,ca=%[1]s/ca.pem,cert=%[1]s/cert.pem,key=%[1]s/key.pem

The certificate expires at %[3]s and is not renewed automatically.
Revoke it with 'shoal token rm %[4]s'.
`

const certificateVerb = `'shoal certificate' has no subcommand %[1]q, and issued nothing
  List client certificates:                   shoal token ls
  Revoke one:                                 shoal token rm NAME
  List the certificates of routes:            shoal route ls
  Issue a client certificate:                 shoal certificate --role ROLE NAME
  Issue one with this name anyway:            shoal certificate --role ROLE %[1]s ./%[1]s`

// CertificateCommand returns `shoal certificate`.
func CertificateCommand(s *command.Shell) *command.Command {
	f := &command.Flags{}
	rights := auth.AddRightsFlags(f)
	return &command.Command{
		Name: "certificate", Operands: "[OPTIONS] NAME [DIRECTORY]", Short: "Issue a client certificate for remote API access",
		Long: "Writes ca.pem, cert.pem and key.pem to DIRECTORY (default ./NAME).\n" +
			"--role is required. 'shoal token ls' lists it, and 'shoal token rm' revokes it.\n" +
			"The private key is generated locally and is never sent.",
		Flags: f, Min: 1, Max: 2,
		Run: func(ctx context.Context, args []string) error {
			dir := args[0]
			if len(args) == 2 {
				dir = args[1]
			}
			isConfirmed := len(args) == 2 && filepath.Base(dir) == args[0]
			if isVerb(args[0]) && !isConfirmed {
				return fmt.Errorf(certificateVerb, args[0])
			}
			request, err := rights.Request(args[0])
			if err != nil {
				return err
			}
			isPlainAdmin := request.Role == access.Admin && !f.Changed("stack", "grant", "ttl", "owner")
			return runCertificate(ctx, s, request, dir, isPlainAdmin)
		},
	}
}

// signCertificate lets a plain admin's certificate renew one of the same name, which stays valid.
func signCertificate(ctx context.Context, c *client.Client, request access.CreateRequest, isPlainAdmin bool) (access.CreateResponse, error) {
	if !isPlainAdmin {
		return c.CreateToken(ctx, request)
	}
	signed, err := c.SignCertificate(ctx, api.ClientRequest{Name: request.Name, CSR: request.CSR, Revocable: true})
	response := access.CreateResponse{
		Certificate: signed.Certificate, RootCert: signed.RootCert,
		Name: signed.Credential,
	}
	return response, err
}

// checkCertificateDir refuses to overwrite a key, or certificates that no cluster has issued.
func checkCertificateDir(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "key.pem")); !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%s already exists: remove it or specify another directory", filepath.Join(dir, "key.pem"))
	}
	certPath := filepath.Join(dir, "cert.pem")
	rootPath := filepath.Join(dir, "ca.pem")
	isEarlier := func(string) bool {
		cert, _ := os.ReadFile(certPath) // a missing file does not parse
		root, _ := os.ReadFile(rootPath)
		_, _, err := pki.ReadEarlier(cert, root)
		return err == nil
	}
	const kind = "part of an earlier client certificate"
	return cmp.Or(localfile.CheckReplace(certPath, kind, isEarlier), localfile.CheckReplace(rootPath, kind, isEarlier))
}

func runCertificate(ctx context.Context, s *command.Shell, request access.CreateRequest, dir string, isPlainAdmin bool) error {
	if err := checkCertificateDir(dir); err != nil {
		return err
	}
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return err
	}
	apiClient, err := s.Connect()
	if err != nil {
		return err
	}
	request.CSR = csrPEM
	answer, err := signCertificate(ctx, apiClient, request, isPlainAdmin)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for file, data := range map[string][]byte{"ca.pem": answer.RootCert, "cert.pem": answer.Certificate, "key.pem": keyPEM} {
		if err := os.WriteFile(filepath.Join(dir, file), data, 0o600); err != nil {
			return err
		}
	}
	addr, err := auth.ManagerAddress(ctx, apiClient)
	if err != nil {
		return err
	}
	cert, _, err := pki.ReadEarlier(answer.Certificate, answer.RootCert)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(s.Out, certificateUsage, dir, addr, cmp.Or(answer.ExpiresAt, cert.NotAfter).UTC().Format(time.RFC3339), answer.Name)
	return err
}
