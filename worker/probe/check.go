package probe

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"shoal/api/runspec"
	"shoal/core/taskstate"
)

// Network connects to the ports of one task. [Namespace] implements it.
type Network interface {
	// Dial returns a [Failure] if the task does not accept the connection.
	Dial(ctx context.Context, port uint16) (net.Conn, error)
	// Host returns the address that Dial connects to.
	Host() (string, error)
}

// Container is the Checker of a running container.
type Container struct {
	Network Network
	PID     int // of its main process
	// Exec runs a command in the container, with further variables, and returns its exit code.
	Exec func(ctx context.Context, command, env []string) (int, error)
	// Overdue remembers the commands that have timed out. If it is nil, each is looked for only once.
	Overdue *Overdue
}

// Check implements Checker.
func (c Container) Check(ctx context.Context, p *runspec.Probe) error {
	switch {
	case p.HTTP != nil:
		_, err := c.checkOrder(ctx, p.HTTP)
		return err
	case p.GRPC != nil:
		return describe("gRPC", p.GRPC.Port, checkGRPC(ctx, c.Network, p.GRPC))
	case p.TCP != nil:
		conn, err := c.Network.Dial(ctx, p.TCP.Port)
		if err == nil {
			_ = conn.Close() // the port has accepted the connection
		}
		return describe("TCP", p.TCP.Port, err)
	default:
		return c.checkExec(ctx, p.Exec)
	}
}

// checkOrder implements orderChecker.
func (c Container) checkOrder(ctx context.Context, p *runspec.HTTPProbe) (updateLast bool, err error) {
	header, err := checkHTTP(ctx, c.Network, p)
	return strings.EqualFold(header.Get(updateOrderHeader), "last"), describe("HTTP", p.Port, err)
}

func (c Container) checkExec(ctx context.Context, command []string) error {
	marker := "SHOAL_PROBE=" + rand.Text()
	code, err := c.Exec(ctx, command, []string{marker})
	overdue := cmp.Or(c.Overdue, &Overdue{})
	if err != nil && ctx.Err() != nil {
		overdue.add(marker)
	}
	overdue.kill(c.PID)
	switch {
	case err != nil:
		return err
	case code == 0:
		return nil
	case code == 126 || code == 127:
		return taskstate.ReasonProbeCommand.Wrap(Failure(fmt.Sprintf("command not found or not executable (exit code %d)", code)))
	default:
		return Failure(fmt.Sprintf("command exited with code %d", code))
	}
}

func describe(protocol string, port uint16, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s port %d: %w", protocol, port, err)
}

// failure returns the reason for an error on a connection. It drops the error's text, which
// can quote the response and contains the source port.
func failure(err error) error {
	if known, ok := errors.AsType[Failure](err); ok {
		return classify(err).Wrap(known)
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		reasons := map[syscall.Errno]taskstate.Reason{
			syscall.ECONNREFUSED: taskstate.ReasonProbeRefused, syscall.ETIMEDOUT: taskstate.ReasonProbeTimeout,
		}
		return reasons[errno].Wrap(Failure(errno.Error()))
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return Failure("the server does not use TLS")
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return Failure("connection closed before the response was complete")
	}
	return Failure("invalid response")
}
