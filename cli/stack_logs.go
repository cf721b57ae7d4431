package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"
)

func (s *shell) stackLogs() *command {
	var l logsFlags
	return &command{
		name: "logs", operands: "[OPTIONS] STACK", short: "Show the logs of all services of a stack",
		long:  "Lines are sorted by time, or printed as they arrive with --follow.",
		flags: l.flags(), min: 1, max: 1, completes: "stack",
		run: func(ctx context.Context, args []string) error { return s.runStackLogs(ctx, &l, args[0]) },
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

func (s *shell) runStackLogs(ctx context.Context, l *logsFlags, name string) error {
	if err := checkStack(name); err != nil {
		return err
	}
	api, err := s.connect()
	if err != nil {
		return err
	}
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
		if hasTTY(service.Spec.TaskTemplate) {
			fmt.Fprintf(s.err, "service %[1]s is skipped because it uses a TTY: see 'shoal service logs --raw %[1]s'\n", service.Spec.Name)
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
	err = s.printLines(ctx, api, l, sources)
	cancel()
	readers.Wait()
	if err != nil {
		return err
	}
	return errors.Join(errs...)
}

func readLog(ctx context.Context, api *client.Client, l *logsFlags, service string, to chan<- logLine) error {
	o := l.LogsOptions
	o.ShowStdout, o.ShowStderr, o.Timestamps = true, true, true
	o.Details = !l.raw || l.Details // they say whose line it is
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
func (s *shell) printLines(ctx context.Context, api *client.Client, l *logsFlags, sources []chan logLine) error {
	names := &taskNames{ctx: ctx, api: api, flags: l}
	writers := map[bool]io.Writer{false: s.out, true: s.err}
	if !l.raw {
		writers = map[bool]io.Writer{false: &namedLines{s.out, names, l}, true: &namedLines{s.err, names, l}}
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
