package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"shoal/api"
	"shoal/cli/command"
	"shoal/internal/pki"
)

const certificateUsage = `Written to %[1]s. Use it with:

    docker -H tcp://%[2]s --tlsverify --tlscacert %[1]s/ca.pem --tlscert %[1]s/cert.pem --tlskey %[1]s/key.pem node ls

Or create a context for docker and shoal:

    docker context create shoal --docker host=tcp://%[2]s,ca=%[1]s/ca.pem,cert=%[1]s/cert.pem,key=%[1]s/key.pem

The certificate expires at %[3]s and is not renewed automatically.
`

// CertificateCommand returns `shoal certificate`.
func CertificateCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "certificate", Operands: "NAME [DIRECTORY]", Short: "Issue a client certificate for remote API access",
		Long: "Writes ca.pem, cert.pem and key.pem to DIRECTORY (default ./NAME).\n" +
			"The certificate grants administrator access to the cluster. The private key is generated locally and is never sent.",
		Flags: &command.Flags{}, Min: 1, Max: 2,
		Run: func(ctx context.Context, args []string) error {
			dir := args[0]
			if len(args) == 2 {
				dir = args[1]
			}
			return runCertificate(ctx, s, args[0], dir)
		},
	}
}

func runCertificate(ctx context.Context, s *command.Shell, name, dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "key.pem")); !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%s already exists: remove it or specify another directory", filepath.Join(dir, "key.pem"))
	}
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return err
	}
	apiClient, err := s.Connect()
	if err != nil {
		return err
	}
	answer, err := apiClient.SignCertificate(ctx, api.ClientRequest{Name: name, CSR: csrPEM})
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
	apiClient, err = s.Connect()
	if err != nil {
		return err
	}
	info, err := apiClient.Info(ctx)
	if err != nil {
		return err
	}
	addr := net.JoinHostPort(info.Swarm.NodeAddr, "2377")
	for _, m := range info.Swarm.RemoteManagers {
		if m.NodeID == info.Swarm.NodeID {
			addr = m.Addr
		}
	}
	cert, _, err := pki.ReadEarlier(answer.Certificate, answer.RootCert)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(s.Out, certificateUsage, dir, addr, cert.NotAfter.UTC().Format(time.RFC3339))
	return err
}
