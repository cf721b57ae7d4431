package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/internal/net/nodeaddr"
	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/plain"
)

// JoinCommand returns `shoal join`.
func JoinCommand(s *command.Shell) *command.Command {
	var (
		m     memberFlags
		token string
		f     = &command.Flags{}
	)
	m.add(f)
	f.Text(&token, "token", "Join token, from 'shoal join-token worker' or 'shoal join-token manager'; - reads it from standard input")
	return &command.Command{
		Name: "join", OnNode: true, Operands: "[OPTIONS] HOST:PORT", Short: "Join a cluster as a worker or manager",
		Long: "HOST:PORT is the address of any manager. The token determines the role.\n" +
			"Starts the daemon if it is not running: as shoal.service under systemd, otherwise in the background.",
		Flags: f, Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error { return runJoin(ctx, s, &m, token, args[0]) },
	}
}

var joinTokenPattern = lazyregexp.New(`^SHMTKN-(1-[0-9a-z]{50}|2-[0-9a-z]{50}-[0-9a-z]{7})-[0-9a-z]{25}$`)

func runJoin(ctx context.Context, s *command.Shell, m *memberFlags, token, remote string) error {
	if token == "-" {
		line, err := s.ReadSecret(ctx, "Join token: ")
		if err != nil {
			return err
		}
		token = strings.TrimSpace(line)
	}
	if token == "" {
		return command.BadFlag("token", token, "is required; run 'shoal join-token worker' on a manager to get one")
	}
	// Tokens are SHMTKN-1-<50 base36>-<25 base36>, or SHMTKN-2 with the time at which
	// they expire in between; they are secrets, so most of
	// a wrong one is not shown.
	if !joinTokenPattern.MatchString(token) {
		return command.BadFlag("token", plain.Cut(token, len("SHMTKN-1-")+1), `must look like "SHMTKN-1-<50 characters>-<25 characters>"; copy all of it`)
	}
	addr := remote
	if err := (&address{p: &addr, port: "2377"}).Set(remote); err != nil {
		return fmt.Errorf("invalid manager address %q: %w", remote, err)
	}
	if err := ensureDaemon(ctx, s, m.daemonFlags, m.f); err != nil {
		return err
	}
	api, err := s.Connect()
	if err != nil {
		return err
	}
	warnings, err := api.Join(ctx, swarm.JoinRequest{
		ListenAddr: nodeaddr.ExplicitListenAddr(m.listen), AdvertiseAddr: m.advertise, DataPathAddr: m.dataAddr,
		RemoteAddrs: []string{addr}, JoinToken: token, Availability: swarm.NodeAvailability(m.availability),
	})
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		fmt.Fprintln(s.Err, "WARNING:", warning)
	}
	info, err := api.Info(ctx)
	if err != nil {
		return err
	}
	role := "worker"
	if info.Swarm.ControlAvailable {
		role = "manager"
	}
	reportPreflight(ctx, s, api)
	fmt.Fprintf(s.Out, "This node joined a swarm as a %s.\n", role)
	return nil
}

// LeaveCommand returns `shoal leave`.
func LeaveCommand(s *command.Shell) *command.Command {
	var (
		force bool
		f     = &command.Flags{}
	)
	f.Toggle(&force, "force,f", "Force this node to leave, even if it is a manager")
	return &command.Command{
		Name: "leave", OnNode: true, Operands: "[OPTIONS]", Short: "Leave the cluster", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			if err := s.ConfirmNode("leave the cluster"); err != nil {
				return err
			}
			notes, err := api.Leave(ctx, force)
			if err != nil {
				return err
			}
			fmt.Fprintln(s.Out, "Node left the swarm.")
			for _, note := range notes {
				fmt.Fprintln(s.Out, note)
			}
			return nil
		}),
	}
}

// JoinTokenCommand returns `shoal join-token`.
func JoinTokenCommand(s *command.Shell) *command.Command {
	var (
		quiet, rotate bool
		expires       time.Duration
		f             = &command.Flags{}
	)
	f.Toggle(&quiet, "quiet,q", "Only display the token")
	f.Add(&command.Span{P: &expires}, "duration", "expires", "Create a temporary token valid for this duration (1m to 8760h)")
	f.Toggle(&rotate, "rotate", "Rotate the token, invalidating the old one")
	return &command.Command{
		Name: "join-token", Operands: "[OPTIONS] (worker|manager)", Short: "Display or rotate join tokens", Flags: f, Min: 1, Max: 1,
		Completes: "worker manager",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			if expires != 0 {
				return runLateToken(ctx, s, api, args[0], expires, quiet, rotate)
			}
			return runJoinToken(ctx, s, api, args[0], quiet, rotate)
		}),
	}
}

func runJoinToken(ctx context.Context, s *command.Shell, api *client.Client, role string, quiet, rotate bool) error {
	if role != "worker" && role != "manager" {
		return fmt.Errorf("unknown role %q: must be \"worker\" or \"manager\"", role)
	}
	if rotate {
		err := command.Reread(func() error {
			sw, err := api.SwarmInspect(ctx)
			if err != nil {
				return err
			}
			return api.SwarmUpdate(ctx, sw.Version, sw.Spec, swarm.UpdateFlags{RotateWorkerToken: role == "worker", RotateManagerToken: role == "manager"})
		})
		if err != nil {
			return err
		}
		if !quiet {
			fmt.Fprintf(s.Out, "Successfully rotated %s join token.\n\n", role)
		}
	}
	if quiet {
		sw, err := api.SwarmInspect(ctx)
		if err != nil {
			return err
		}
		fmt.Fprintln(s.Out, tokenOf(sw, role))
		return nil
	}
	info, err := api.Info(ctx)
	if err != nil {
		return err
	}
	return printJoin(ctx, s, api, info.Swarm.NodeID, role, "")
}

// runLateToken prints a token beside the cluster's own that expires.
func runLateToken(ctx context.Context, s *command.Shell, api *client.Client, role string, life time.Duration, quiet, rotate bool) error {
	if rotate {
		return errors.New("--rotate applies to the permanent token and cannot be combined with --expires")
	}
	made, err := api.JoinToken(ctx, swarm.NodeRole(role), life)
	if err != nil {
		return err
	}
	if quiet {
		fmt.Fprintln(s.Out, made.Token)
		return nil
	}
	info, err := api.Info(ctx)
	if err != nil {
		return err
	}
	return printJoin(ctx, s, api, info.Swarm.NodeID, role, made.Token)
}

func tokenOf(sw swarm.Swarm, role string) string {
	if role == "manager" {
		return sw.JoinTokens.Manager
	}
	return sw.JoinTokens.Worker
}

// errNoManager: a node that is no manager has no address for others to join at.
var errNoManager = errors.New("this node has no manager address; run the command on another manager")

// printJoin prints the command that joins another node through this one, with the
// cluster's own token unless there is another.
func printJoin(ctx context.Context, s *command.Shell, api *client.Client, nodeID, role, token string) error {
	node, _, err := api.NodeInspectWithRaw(ctx, nodeID)
	if err != nil {
		return err
	}
	sw, err := api.SwarmInspect(ctx)
	if err != nil {
		return err
	}
	if node.ManagerStatus == nil {
		return errNoManager
	}
	fmt.Fprintf(s.Out, "To add a %s to this swarm, run the following command:\n\n    shoal join --token %s %s\n\n", role, cmp.Or(token, tokenOf(sw, role)), node.ManagerStatus.Addr)
	return nil
}
