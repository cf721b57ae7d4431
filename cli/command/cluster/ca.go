package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
)

// CACommand returns `shoal ca`.
func CACommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "ca", Operands: "COMMAND", Short: "Display and rotate the root CA",
		Commands: []*command.Command{caShowCommand(s), caRotateCommand(s)},
	}
}

func caShowCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "show", Short: "Print the root CA certificate",
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			return printRoot(ctx, s, api)
		}),
	}
}

func printRoot(ctx context.Context, s *command.Shell, api *client.Client) error {
	cluster, err := api.SwarmInspect(ctx)
	if errdefs.IsPermissionDenied(err) { // that response includes the join tokens
		if info, infoErr := api.Info(ctx); infoErr == nil && info.Swarm.Cluster != nil {
			cluster.ClusterInfo, err = *info.Swarm.Cluster, nil
		}
	}
	if err == nil {
		fmt.Fprintln(s.Out, strings.TrimSpace(cluster.TLSInfo.TrustRoot))
	}
	return err
}

func caRotateCommand(s *command.Shell) *command.Command {
	var (
		certFile, keyFile string
		detach, quiet     bool
		external          externalCAs
		f                 = &command.Flags{}
	)
	f.Text(&certFile, "ca-cert", "Path to the new root CA certificate (PEM)").Wants("a file")
	f.Text(&keyFile, "ca-key", "Path to the new root CA key (PEM, ECDSA P-256)").Wants("a file")
	f.Func(external.Set, "external-ca", "external-ca", externalUsage)
	f.Toggle(&detach, "detach,d", "Exit immediately instead of waiting for the rotation to finish")
	f.Toggle(&quiet, "quiet,q", "Suppress progress output")
	return &command.Command{
		Name: "rotate", Operands: "[OPTIONS]", Short: "Rotate the root CA",
		Long: "Issues every node a certificate from the new root, then stops trusting the old root. Sessions and containers are not interrupted.\n" +
			"The rotation waits for offline nodes; remove any that will not return.\n" +
			"Both join tokens change, and client certificates must be reissued with 'shoal certificate'.",
		Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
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
			return rotateRoot(ctx, s, api, config, detach, progress.Display(s, quiet))
		}),
	}
}

func rotateRoot(ctx context.Context, s *command.Shell, api *client.Client, config swarm.CAConfig, detach bool, show format.Progress) error {
	err := command.Reread(func() error {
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
	err = progress.Until(ctx, func(ctx context.Context) (bool, error) {
		cluster, clusterErr := api.SwarmInspect(ctx)
		nodes, err := api.NodeList(ctx, swarm.NodeListOptions{})
		if err := cmp.Or(clusterErr, err); err != nil {
			return false, err
		}
		frame, done := rootFrame(cluster.ClusterInfo, nodes)
		show.Show(frame)
		return done, nil
	})
	if err != nil {
		return err
	}
	return printRoot(ctx, s, api)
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
