package container

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/project"
)

// PortForwardCommand returns `shoal port-forward`.
func PortForwardCommand(s *command.Shell) *command.Command {
	address := "127.0.0.1"
	f := &command.Flags{}
	f.Text(&address, "address", "IP address to listen on").Def(address)
	return &command.Command{
		Name: "port-forward", Operands: "[OPTIONS] SERVICE|TASK|CONTAINER LOCAL[:REMOTE] [LOCAL[:REMOTE]...]", Short: "Forward local ports to a task",
		Long: "Forwards connections to a container port on any node, whether or not it is published. LOCAL 0 selects a free port.\n" +
			targetHelp + " Runs until interrupted.",
		Flags: f, Min: 2, Max: -1, Completes: "service",
		Run: project.Connected(s, func(ctx context.Context, api *client.Client, args []string) error {
			if net.ParseIP(address) == nil {
				return command.BadFlag("address", address, "must be an IP address")
			}
			pairs, err := portPairs(args[1:])
			if err != nil {
				return err
			}
			return portForward(ctx, s, api, args[0], address, pairs)
		}),
	}
}

// portPair is a port here and one in the container.
type portPair struct{ local, remote uint16 }

func portPairs(args []string) (pairs []portPair, err error) {
	for _, arg := range args {
		local, remote, found := strings.Cut(arg, ":")
		if !found {
			remote = local
		}
		l, err := strconv.ParseUint(local, 10, 16)
		r, second := strconv.ParseUint(remote, 10, 16)
		if err != nil || second != nil || r == 0 {
			return nil, fmt.Errorf("invalid ports %q: expected LOCAL[:REMOTE], each 1 to 65535, LOCAL may be 0", arg)
		}
		pairs = append(pairs, portPair{uint16(l), uint16(r)})
	}
	return pairs, nil
}

func portForward(ctx context.Context, s *command.Shell, api *client.Client, ref, address string, pairs []portPair) error {
	if err := checkForward(ctx, api, ref); err != nil {
		return err
	}
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, p := range pairs {
		listener, err := net.Listen("tcp", net.JoinHostPort(address, strconv.Itoa(int(p.local))))
		if err != nil {
			return err
		}
		fmt.Fprintf(s.Out, "Forwarding from %s to port %d of %s\n", listener.Addr(), p.remote, ref)
		stop := context.AfterFunc(ctx, func() { listener.Close() })
		defer stop()
		all.Go(func() {
			for {
				conn, err := listener.Accept()
				if err != nil { // closed above
					return
				}
				all.Go(func() {
					if err := forwardOne(ctx, api, conn, ref, p.remote); err != nil && ctx.Err() == nil {
						fmt.Fprintf(s.Err, "port %d of %s: %v\n", p.remote, ref, err)
					}
				})
			}
		})
	}
	<-ctx.Done()
	return ctx.Err()
}

// checkForward reports what is wrong before anyone connects.
func checkForward(ctx context.Context, api *client.Client, ref string) error {
	if identity, err := api.Whoami(ctx); err == nil && identity.Role == access.Viewer {
		return errors.New("permission denied: a viewer may not forward ports; ask an admin for the role deployer")
	}
	ref, err := resolveTarget(ctx, api, ref)
	if err == nil {
		_, err = api.ContainerInspect(ctx, ref)
	}
	return err
}

// forwardOne joins a connection with one to the container's port.
func forwardOne(ctx context.Context, api *client.Client, conn net.Conn, ref string, port uint16) error {
	defer conn.Close()
	ref, err := resolveTarget(ctx, api, ref) // for each connection, so that it survives an update
	if err != nil {
		return err
	}
	far, err := api.Forward(ctx, ref, port)
	if err != nil {
		return err
	}
	defer far.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close(); far.Close() })
	defer stop()
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		_, _ = io.Copy(far.Conn, conn) // either end may go first
		closeWrite(far.Conn)
	}()
	_, err = io.Copy(conn, far.Reader)
	closeWrite(conn)
	if err != nil {
		far.Close()
	}
	<-sent
	return nil
}

func closeWrite(c net.Conn) {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // what is closed already needs no end
	}
}
