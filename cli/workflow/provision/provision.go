// Package provision creates, extends and upgrades clusters over SSH. It gathers facts and carries out
// what package plan decides. It keeps no record of its own: a repeated run sees what is left to do.
package provision

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/cli/command"
	"shoal/cli/workflow/provision/plan"
	"shoal/internal/backoff"
)

const (
	// maxParallel limits the hosts that are worked on at once. By default, a jump host's sshd drops logins beyond ten.
	maxParallel  = 8
	pollInterval = 500 * time.Millisecond
)

// Options are common to all commands.
type Options struct {
	DryRun   bool
	Binaries []string
	// Timeout limits each wait for a node. Zero means no limit.
	Timeout time.Duration
}

// AddFlags registers the options.
func (o *Options) AddFlags(f *command.Flags) {
	o.Timeout = 5 * time.Minute
	f.Toggle(&o.DryRun, "dry-run", "Check the hosts and print the plan without changing anything")
	f.Func(func(path string) error {
		o.Binaries = append(o.Binaries, path)
		return nil
	}, "file", "binary", "Linux binary, archive from 'make dist', or directory of archives to install, repeatable").Def("this program")
	f.Add(&command.Span{P: &o.Timeout}, "duration", "wait-timeout", "Limit for each wait for a node, or 0 for none (exit code 124)").Def("5m")
}

// run is one execution of a command.
type run struct {
	Options
	shell *command.Shell
	// hosts are all that have a session, for close.
	hosts []*host
	// binaries and available are indexed by architecture.
	binaries  map[string]artifact
	available map[string]plan.Binary

	output sync.Mutex
}

func newRun(s *command.Shell, o Options) (*run, error) {
	binaries, err := givenArtifact(o.Binaries)
	if err != nil {
		return nil, &command.ExitError{Code: command.CodeFlag, Err: fmt.Errorf("invalid --binary: %w", err)}
	}
	if _, err := exec.LookPath("ssh"); err != nil {
		return nil, fmt.Errorf("this command needs the OpenSSH client: %w", err)
	}
	s.AnnounceCluster()
	return &run{Options: o, shell: s, binaries: binaries, available: map[string]plan.Binary{}}, nil
}

func (r *run) close(ctx context.Context) {
	for _, h := range r.hosts {
		_ = h.api.Close() // only idle connections are left
		h.session.Close(ctx)
	}
}

// findBinaries looks for a binary for each host. Without --binary, that is this program or an archive of its version.
func (r *run) findBinaries(hosts []*host) {
	executable, _ := os.Executable() // without it, the hosts are reported to lack a binary
	if target, err := filepath.EvalSymlinks(executable); err == nil {
		executable = target
	}
	for _, h := range hosts {
		if _, ok := r.available[h.Arch()]; ok {
			continue
		}
		b, found := r.binaries[h.Arch()]
		version := ""
		if len(r.Binaries) == 0 {
			b, found = ownArtifact(executable, r.shell.Version, h.Arch())
			version = r.shell.Version
		}
		if !found {
			continue
		}
		available := plan.Binary{SHA256: b.SHA256, Version: version}
		for _, format := range []string{"deb", "rpm"} {
			if _, ok := b.Package(format); ok {
				available.Packages = append(available.Packages, format)
			}
		}
		r.binaries[b.Arch] = b
		r.available[b.Arch] = available
	}
}

// progress prints a line about a host.
func (r *run) progress(h *host, format string, args ...any) {
	r.output.Lock()
	defer r.output.Unlock()
	fmt.Fprintf(r.shell.Out, "%s: %s\n", h.Name, fmt.Sprintf(format, args...))
}

func (r *run) warn(format string, args ...any) {
	r.output.Lock()
	defer r.output.Unlock()
	fmt.Fprintf(r.shell.Err, "WARNING: "+format+"\n", args...)
}

// each works on several hosts at once. A failure does not interrupt the others, whose package managers must finish.
func each(hosts []*host, work func(*host) error) error {
	errs := make([]error, len(hosts))
	var group errgroup.Group
	group.SetLimit(maxParallel)
	for i, h := range hosts {
		group.Go(func() error {
			errs[i] = h.wrap(work(h))
			return nil
		})
	}
	_ = group.Wait() // the errors are in errs
	return errors.Join(errs...)
}

// await repeats check until it succeeds. After the timeout, it returns the last reason.
func (r *run) await(parent context.Context, what string, check func(context.Context) error) error {
	ctx := parent
	if r.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(parent, r.Timeout)
		defer cancel()
	}
	var reason error
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		if reason == nil || ctx.Err() == nil {
			reason = err
		}
		if backoff.Pause(ctx, pollInterval) == nil {
			continue
		}
		if parent.Err() != nil {
			return parent.Err()
		}
		return &command.ExitError{Code: command.CodeTimeout, Err: fmt.Errorf("waited %s for %s: %w", r.Timeout, what, reason)}
	}
}

// refuse returns an error that lists the problems, or nil if there are none.
func refuse(problems []plan.Problem) error {
	if len(problems) == 0 {
		return nil
	}
	var text strings.Builder
	for _, p := range problems {
		fmt.Fprintf(&text, "%s: %s\n", p.Host, p.Text)
	}
	return errors.New(text.String() + "Nothing was changed.")
}

// stopped reports a failure after the first change. It drops the error's type, because the command line
// would blame a failed connection to a host on the default daemon.
func stopped(ctx context.Context, err error) error {
	if err == nil || errors.As(err, new(unusableBinaryError)) {
		return err
	}
	if ctx.Err() != nil {
		return &command.ExitError{Code: command.CodeInterrupted, Err: errors.New("interrupted: run the same command again to continue")}
	}
	if errors.Is(err, errDiagnosis) || errors.Is(err, errIncomplete) { // nothing is left to continue
		return &command.ExitError{Code: 1, Err: err}
	}
	code := 1
	if exit, ok := errors.AsType[*command.ExitError](err); ok {
		code = exit.Code
	}
	return &command.ExitError{Code: code, Err: errors.New(err.Error() + "\nRun the same command again to continue.")}
}
