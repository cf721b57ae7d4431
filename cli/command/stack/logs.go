package stack

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/command/container"
)

func stackLogs(s *command.Shell) *command.Command {
	var l container.LogsFlags
	return &command.Command{
		Name: "logs", Operands: "[OPTIONS] STACK", Short: "Show the logs of all services of a stack",
		Long:  "Lines are sorted by time, or printed as they arrive with --follow.",
		Flags: l.Flags(), Min: 1, Max: 1, Completes: "stack",
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			return runStackLogs(ctx, s, api, &l, args[0])
		}),
	}
}

// logLine is a line of a service's log as it came, with its time in front.
type logLine struct {
	text    []byte
	toError bool
}

// stamp is when it was said: of one length, so that texts compare as times.
func (l logLine) stamp() []byte {
	stamp, _, _ := bytes.Cut(l.text, []byte(" "))
	return stamp
}

func runStackLogs(ctx context.Context, s *command.Shell, api *client.Client, l *container.LogsFlags, name string) error {
	services, err := api.ServiceList(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", inStack(name)))})
	if err != nil {
		return err
	}
	if len(services) == 0 {
		return errors.New("nothing found in stack: " + name)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		readers sync.WaitGroup
		sources []chan logLine // in order; all in one where lines are shown as they come
		errs    = make([]error, len(services))
	)
	if l.Follow {
		sources = append(sources, make(chan logLine))
	}
	for i, service := range services {
		if container.HasTTY(service.Spec.TaskTemplate) {
			fmt.Fprintf(s.Err, "service %[1]s is skipped because it uses a TTY: see 'shoal service logs --raw %[1]s'\n", service.Spec.Name)
			continue
		}
		to := make(chan logLine)
		if l.Follow {
			to = sources[0]
		} else {
			sources = append(sources, to)
		}
		readers.Go(func() {
			errs[i] = readLog(ctx, api, l, service.ID, to)
			if !l.Follow {
				close(to)
			}
		})
	}
	if l.Follow {
		go func() { readers.Wait(); close(sources[0]) }()
	}
	err = printLines(ctx, s, api, l, sources)
	cancel()
	readers.Wait()
	if err != nil {
		return err
	}
	return errors.Join(errs...)
}

func readLog(ctx context.Context, api *client.Client, l *container.LogsFlags, service string, to chan<- logLine) error {
	o := l.LogsOptions
	o.ShowStdout, o.ShowStderr, o.Timestamps = true, true, true
	o.Details = !l.Raw || l.Details // they say whose line it is
	stream, err := api.ServiceLogs(ctx, service, o)
	if err != nil {
		return err
	}
	defer stream.Close()
	_, err = stdcopy.StdCopy(&lineSender{ctx, to, false}, &lineSender{ctx, to, true}, stream)
	return err
}

// lineSender sends each line that is written to it.
type lineSender struct {
	ctx     context.Context //nolint:containedctx // of the one command that reads lines
	to      chan<- logLine
	toError bool
}

// Write implements io.Writer.
func (l *lineSender) Write(p []byte) (int, error) {
	select {
	case l.to <- logLine{bytes.Clone(p), l.toError}:
		return len(p), nil
	case <-l.ctx.Done():
		return 0, l.ctx.Err()
	}
}

// printLines prints what comes from the sources, always the oldest line that is
// there, until all have ended.
func printLines(ctx context.Context, s *command.Shell, api *client.Client, l *container.LogsFlags, sources []chan logLine) error {
	names := &container.TaskNames{Ctx: ctx, API: api, Flags: l}
	writers := map[bool]io.Writer{false: s.Out, true: s.Err}
	if !l.Raw {
		writers = map[bool]io.Writer{false: &container.NamedLines{Out: s.Out, Names: names, Flags: l}, true: &container.NamedLines{Out: s.Err, Names: names, Flags: l}}
	}
	heads := make([]*logLine, len(sources)) // nil: it has ended
	next := func(i int) {
		heads[i] = nil
		if line, ok := <-sources[i]; ok {
			heads[i] = &line
		}
	}
	for i := range sources {
		next(i)
	}
	for {
		oldest := -1
		for i, h := range heads {
			if h != nil && (oldest < 0 || bytes.Compare(h.stamp(), heads[oldest].stamp()) < 0) {
				oldest = i
			}
		}
		if oldest < 0 {
			return nil
		}
		line := heads[oldest]
		text := line.text
		if !l.Timestamps {
			text = text[min(len(line.stamp())+1, len(text)):]
		}
		if _, err := writers[line.toError].Write(text); err != nil {
			return err
		}
		next(oldest)
	}
}
