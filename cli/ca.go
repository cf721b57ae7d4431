package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	"shoal/cli/format"
	"shoal/internal/backoff"
)

func (s *shell) caCommand() *command {
	return &command{
		name: "ca", operands: "COMMAND", short: "Display and rotate the root CA",
		commands: []*command{s.caShowCommand(), s.caRotateCommand()},
	}
}

func (s *shell) caShowCommand() *command {
	return &command{
		name: "show", short: "Print the root CA certificate",
		run: func(ctx context.Context, _ []string) error {
			api, err := s.connect()
			if err != nil {
				return err
			}
			return s.printRoot(ctx, api)
		},
	}
}

func (s *shell) printRoot(ctx context.Context, api *client.Client) error {
	cluster, err := api.SwarmInspect(ctx)
	if err == nil {
		fmt.Fprintln(s.out, strings.TrimSpace(cluster.TLSInfo.TrustRoot))
	}
	return err
}

func (s *shell) caRotateCommand() *command {
	var (
		certFile, keyFile string
		detach, quiet     bool
		external          externalCAs
		f                 = &flags{}
	)
	f.text(&certFile, "ca-cert", "Path to the new root CA certificate (PEM)").wants("a file")
	f.text(&keyFile, "ca-key", "Path to the new root CA key (PEM, ECDSA P-256)").wants("a file")
	f.add(&external, "external-ca", "external-ca", externalUsage)
	f.toggle(&detach, "detach,d", "Exit immediately instead of waiting for the rotation to finish")
	f.toggle(&quiet, "quiet,q", "Suppress progress output")
	return &command{
		name: "rotate", operands: "[OPTIONS]", short: "Rotate the root CA",
		long: "Issues every node a certificate from the new root, then stops trusting the old root. Sessions and containers are not interrupted.\n" +
			"The rotation waits for offline nodes; remove any that will not return.\n" +
			"Both join tokens change, and client certificates must be reissued with 'shoal certificate'.",
		flags: f,
		run: func(ctx context.Context, _ []string) error {
			if certFile == "" && keyFile != "" || keyFile == "" && certFile != "" && len(external) == 0 {
				return errors.New("--ca-cert and --ca-key must be used together, unless --external-ca holds the key")
			}
			config := swarm.CAConfig{ExternalCAs: external}
			for file, into := range map[string]*string{certFile: &config.SigningCACert, keyFile: &config.SigningCAKey} {
				if file == "" {
					continue
				}
				data, err := os.ReadFile(file)
				if err != nil {
					return err
				}
				*into = string(data)
			}
			return s.rotateRoot(ctx, config, detach, s.progress(quiet))
		},
	}
}

func (s *shell) rotateRoot(ctx context.Context, config swarm.CAConfig, detach bool, show format.Progress) error {
	api, err := s.connect()
	if err != nil {
		return err
	}
	err = reread(func() error {
		cluster, err := api.SwarmInspect(ctx)
		if err != nil {
			return err
		}
		ca := &cluster.Spec.CAConfig
		ca.SigningCACert, ca.SigningCAKey = config.SigningCACert, config.SigningCAKey
		if len(config.ExternalCAs) > 0 {
			ca.ExternalCAs = config.ExternalCAs
		}
		if ca.SigningCACert == "" {
			ca.ForceRotate++
		}
		return api.SwarmUpdate(ctx, cluster.Version, cluster.Spec, swarm.UpdateFlags{})
	})
	if err != nil || detach {
		return err
	}
	for {
		cluster, err := api.SwarmInspect(ctx)
		if err != nil {
			return err
		}
		nodes, err := api.NodeList(ctx, swarm.NodeListOptions{})
		if err != nil {
			return err
		}
		frame, done := rootFrame(cluster.ClusterInfo, nodes)
		show.Show(frame)
		if done {
			return s.printRoot(ctx, api)
		}
		if err := backoff.Pause(ctx, 200*time.Millisecond); err != nil { // as Docker's client
			return err
		}
	}
}

// rootFrame shows how far the replacement of the root is.
func rootFrame(cluster swarm.ClusterInfo, nodes []swarm.Node) (f format.Frame, done bool) {
	certs, roots := 0, 0
	var waiting []string
	for _, n := range nodes {
		info := n.Description.TLSInfo
		renewed := bytes.Equal(info.CertIssuerPublicKey, cluster.TLSInfo.CertIssuerPublicKey)
		trusts := !cluster.RootRotationInProgress && info.TrustRoot == cluster.TLSInfo.TrustRoot
		if renewed {
			certs++
		}
		if trusts {
			roots++
		}
		if !renewed || !trusts && !cluster.RootRotationInProgress {
			waiting = append(waiting, fmt.Sprintf("%s (%s)", n.Description.Hostname, n.Status.State))
		}
	}
	bar := func(name string, n int) format.Bar {
		return format.Bar{Name: name, Text: fmt.Sprintf("%d of %d nodes", n, len(nodes)), Current: n, Total: len(nodes)}
	}
	f.Bars = []format.Bar{bar("certificates", certs), bar("root", roots)}
	if len(waiting) > 0 {
		f.Footer = "waiting for " + strings.Join(waiting, ", ")
	}
	return f, certs == len(nodes) && roots == len(nodes)
}
