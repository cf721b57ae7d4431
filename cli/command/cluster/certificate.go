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
`

const certificateVerb = `'shoal certificate' has no subcommand %[1]q, and issued nothing
  List client certificates:                   shoal token ls
  Revoke one:                                 shoal token rm NAME
  List the certificates of routes:            shoal route ls
  Issue a client certificate:                 shoal certificate NAME
  Issue one with this name anyway:            shoal certificate %[1]s ./%[1]s`

// CertificateCommand returns `shoal certificate`.
func CertificateCommand(s *command.Shell) *command.Command {
	f := &command.Flags{}
	rights := auth.AddRightsFlags(f)
	var isIrrevocable bool
	f.Toggle(&isIrrevocable, "irrevocable", "Issue an unlisted certificate that also works on workers and without a leader, until it expires or the CA is rotated")
	return &command.Command{
		Name: "certificate", Operands: "[OPTIONS] NAME [DIRECTORY]", Short: "Issue a client certificate for remote API access",
		Long: "Writes ca.pem, cert.pem and key.pem to DIRECTORY (default ./NAME).\n" +
			"Without --role, it grants administrator access. 'shoal token ls' lists it, and 'shoal token rm' revokes it.\n" +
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
			if !f.Changed("role", "stack", "grant", "ttl", "owner") {
				return runCertificate(ctx, s, access.CreateRequest{Name: args[0]}, dir, isIrrevocable)
			}
			if isIrrevocable {
				return &command.ExitError{Code: command.CodeFlag, Err: errors.New("--irrevocable cannot be combined with other options")}
			}
			request, err := rights.Request(args[0])
			if err != nil {
				return err
			}
			return runCertificate(ctx, s, request, dir, false)
		},
	}
}

// signCertificate issues a certificate with full control unless the request has a role.
func signCertificate(ctx context.Context, c *client.Client, request access.CreateRequest, isIrrevocable bool) (access.CreateResponse, error) {
	if request.Role != "" {
		return c.CreateToken(ctx, request)
	}
	signed, err := c.SignCertificate(ctx, api.ClientRequest{Name: request.Name, CSR: request.CSR, Revocable: !isIrrevocable})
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

func runCertificate(ctx context.Context, s *command.Shell, request access.CreateRequest, dir string, isIrrevocable bool) error {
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
	answer, err := signCertificate(ctx, apiClient, request, isIrrevocable)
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
	_, err = fmt.Fprintf(s.Out, certificateUsage, dir, addr, cmp.Or(answer.ExpiresAt, cert.NotAfter).UTC().Format(time.RFC3339))
	if request.Role == "" {
		fmt.Fprintln(s.Out, "It grants administrator access, because --role was not given.")
	}
	fmt.Fprintln(s.Out, revocationNote(answer.Name, isIrrevocable))
	return err
}

func revocationNote(credential string, wantsIrrevocable bool) string {
	switch {
	case credential == "":
		return "Only 'shoal ca rotate' revokes it."
	case wantsIrrevocable:
		return "It can be revoked, like the credential that has issued it, with 'shoal token rm " + credential + "'."
	}
	return "Revoke it with 'shoal token rm " + credential + "'."
}
