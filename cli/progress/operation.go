package progress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
)

// WaitOperations shows the progress of volume operations until all have ended, and
// prints their results. It returns nil only if all succeeded. With w.Detach it prints
// their IDs instead.
func WaitOperations(ctx context.Context, s *command.Shell, api *client.Client, w WaitFlags, operations ...volumespec.Operation) error {
	operations = slices.Clone(operations)
	s.Report(operations)
	if w.Detach {
		for _, o := range operations {
			fmt.Fprintln(s.Out, o.ID)
		}
		return nil
	}
	show := Display(s, w.Quiet)
	_, redrawn := show.(*format.Screen)
	err := Watch(ctx, w.Timeout, show, func(ctx context.Context) (Outcome, error) {
		for i, o := range operations {
			if o.Done {
				continue
			}
			current, err := api.InspectVolumeOperation(ctx, o.ID)
			if err != nil {
				return Outcome{}, fmt.Errorf("the result of %s is unknown; see 'shoal volume operation ls': %w", title(o), err)
			}
			operations[i] = current
		}
		return operationsOutcome(operations, redrawn), nil
	}, func(format.Frame) error {
		const next = "continues in background; see 'shoal volume operation ls', or stop it with 'shoal volume operation cancel ID'"
		if ctx.Err() == nil {
			return &command.ExitError{Code: command.CodeTimeout, Err: fmt.Errorf("the operation has not finished within --wait-timeout %s and %s", w.Timeout, next)}
		}
		fmt.Fprintf(s.Err, "The operation %s.\n", next)
		return &command.ExitError{Code: command.CodeInterrupted}
	})
	if err != nil {
		return err
	}
	return printResults(s, operations)
}

// FailedOperationError is the error of an operation that has ended.
type FailedOperationError struct{ volumespec.Operation }

func (e FailedOperationError) Error() string {
	return title(e.Operation) + " failed: " + e.Operation.Error
}

func printResults(s *command.Shell, operations []volumespec.Operation) error {
	var errs []error
	for _, o := range operations {
		if o.Error != "" {
			errs = append(errs, FailedOperationError{o})
			continue
		}
		line := cmp.Or(o.Result, title(o)+" finished")
		if o.Downtime > 0 {
			line += fmt.Sprintf(" (downtime %s)", o.Downtime.Round(time.Millisecond))
		}
		fmt.Fprintln(s.Out, line)
	}
	return errors.Join(errs...)
}

func title(o volumespec.Operation) string {
	if len(o.Volumes) == 0 { // a drain
		return o.Type
	}
	return o.Type + " of " + strings.Join(o.Volumes, ", ")
}

// operationsOutcome has a line for each operation's step, and a bar for its transfer.
func operationsOutcome(operations []volumespec.Operation, redrawn bool) Outcome {
	var bars []format.Bar
	done := 0
	for _, o := range operations {
		step := format.Bar{Name: title(o), Text: o.Step}
		switch {
		case o.Done && o.Error != "":
			step.Text = "failed"
		case o.Done:
			step.Text = "done"
		case o.Error != "":
			step.Text += " (retrying: " + strings.Join(strings.Fields(o.Error), " ") + ")"
		}
		bars = append(bars, step)
		if o.Done {
			done++
		} else if o.Progress != (volumespec.Progress{}) {
			bars = append(bars, transferBar(strings.Join(o.Volumes, ", "), o.Progress, redrawn))
		}
	}
	header := fmt.Sprintf("overall progress: %d out of %d operations", done, len(operations))
	return Outcome{Frame: format.Frame{Header: header, Bars: bars}, Done: done == len(operations)}
}

// transferBar rounds down unless it is redrawn, so that a log gets few lines.
func transferBar(name string, p volumespec.Progress, redrawn bool) format.Bar {
	bar := format.Bar{Name: name}
	if p.Total == 0 {
		if !redrawn {
			p.Bytes -= p.Bytes % units.GiB
		}
		if p.Bytes > 0 {
			bar.Text = units.BytesSize(float64(p.Bytes))
		}
		return bar
	}
	bar.Current, bar.Total = format.Percent(p), 100
	if !redrawn {
		bar.Current -= bar.Current % 10
	}
	bar.Text = fmt.Sprintf("%d%%", bar.Current)
	return bar
}

// OperationFrame shows the transfer of one operation.
func OperationFrame(display format.Progress, o volumespec.Operation) format.Frame {
	_, isRedrawn := display.(*format.Screen)
	return format.Frame{Bars: []format.Bar{transferBar("data", o.Progress, isRedrawn)}}
}
