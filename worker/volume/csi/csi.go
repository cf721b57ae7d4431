// Package csi calls the Container Storage Interface drivers that run as tasks on this node. It owns
// their sockets and the mount points of their disks, and knows nothing of the data on those.
package csi

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/text/redact"
)

// Config is what Drivers need.
type Config struct {
	Dir   string // for sockets and mount points
	Host  Host
	Tasks func() []assignment.Task // all that are assigned to this node
}

// Drivers are the drivers of a node. They are safe for concurrent use.
type Drivers struct {
	cfg       Config
	startedAt time.Time

	mu           sync.Mutex
	descriptions map[string]description          // by task ID
	running      map[*volumerpc.DiskRequest]bool // the calls to controllers
}

// New returns the drivers. It contacts none.
func New(cfg Config) *Drivers {
	return &Drivers{cfg: cfg, startedAt: time.Now(), descriptions: map[string]description{}, running: map[*volumerpc.DiskRequest]bool{}}
}

// driverOf returns the driver that a task is, or nil.
func driverOf(t assignment.Task) *runspec.CSI {
	if t.Spec == nil || t.Spec.Run == nil {
		return nil
	}
	return t.Spec.Run.CSI
}

// tasksOf returns the tasks with a role that have not ended.
func (d *Drivers) tasksOf(plugin string, role runspec.CSIRole) []assignment.Task {
	return slices.DeleteFunc(d.cfg.Tasks(), func(t assignment.Task) bool {
		return !driverOf(t).Provides(plugin, role) || t.Status.State.Terminal()
	})
}

// client is a connection to one task of a driver.
type client struct {
	*grpc.ClientConn
	description
}

// with runs fn on a new connection, because a driver's task can be replaced at any time.
func (d *Drivers) with(ctx context.Context, r volumerpc.DiskRequest, role runspec.CSIRole, fn func(client) error) error {
	tasks := d.tasksOf(r.Parameters.Plugin, role)
	i := slices.IndexFunc(tasks, func(t assignment.Task) bool { return t.Status.State == taskstate.Running })
	if i < 0 {
		return apierr.Unavailable("no task of CSI driver %s is running", r.Parameters.Plugin)
	}
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		return d.cfg.Host.DialDriver(ctx, d.socket(tasks[i].ID))
	}
	conn, err := grpc.NewClient("passthrough:///localhost", grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return fmt.Errorf("connect to CSI driver %s: %w", r.Parameters.Plugin, err)
	}
	defer conn.Close() //nolint:errcheck // all calls have returned
	described, err := d.describe(ctx, conn, tasks[i])
	if err == nil {
		err = fn(client{conn, described})
	}
	return translate(err, sensitiveValues(r))
}

// sensitiveValues includes the values of mount options, such as password=VALUE.
func sensitiveValues(r volumerpc.DiskRequest) []string {
	values := slices.Collect(maps.Values(r.Secrets))
	for _, option := range r.Parameters.MountOptions {
		_, value, _ := strings.Cut(option, "=")
		values = append(values, value)
	}
	return values
}

// driverError is a gRPC status with its errdefs kind.
type driverError struct {
	kind    error
	message string
}

func (e driverError) Error() string { return e.message }
func (e driverError) Unwrap() error { return e.kind }

// translate gives a driver's error its kind, and hides the secrets that it quotes.
func translate(err error, secrets []string) error {
	s, isStatus := status.FromError(err)
	if err == nil || !isStatus {
		return err
	}
	message := redact.Replacer("[hidden]", secrets...).Replace(s.Message())
	return driverError{kindOf(s.Code()), fmt.Sprintf("%s (%s)", strings.Join(strings.Fields(message), " "), s.Code())}
}

func kindOf(code codes.Code) error {
	switch code {
	case codes.InvalidArgument, codes.OutOfRange:
		return errdefs.ErrInvalidArgument
	case codes.NotFound:
		return errdefs.ErrNotFound
	case codes.FailedPrecondition:
		return errdefs.ErrFailedPrecondition
	case codes.ResourceExhausted:
		return errdefs.ErrResourceExhausted
	case codes.Unimplemented:
		return errdefs.ErrNotImplemented
	case codes.Aborted:
		return errdefs.ErrAborted
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled:
		return errdefs.ErrUnavailable
	default:
		return errdefs.ErrUnknown
	}
}
