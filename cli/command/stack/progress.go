package stack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
	"shoal/core/converge"
	"shoal/core/sensitive"
	"shoal/internal/text/redact"
)

// stackSight is what was seen of a stack at one moment.
type stackSight struct {
	stack stackspec.Stack
	tasks []swarm.Task // up to date with the specs of their services
}

func lookAtStack(ctx context.Context, api *client.Client, name string) (got stackSight, err error) {
	if got.stack, err = api.InspectStack(ctx, name); err != nil {
		return got, err
	}
	got.tasks, err = api.TaskList(ctx, swarm.TaskListOptions{Filters: filters.NewArgs(
		filters.Arg("label", inStack(name)), filters.Arg("_up-to-date", "true"))})
	return got, err
}

// stackProgress follows one deploy of a stack.
type stackProgress struct {
	name     string
	revision uint64
	timeout  time.Duration
	began    time.Time // not later than the managers' deploy
	asked    bool      // to go back, so that it ends well
	brief    bool      // the display prints a line for each change

	// The timeout restarts at each step of a rollout. That happened between began and restarted.
	restarted, lastSight time.Time
	steps                []time.Time // when the phase of each pending rollout began

	message     string            // the last one
	passwords   map[string]string // with their placeholders
	printedTask string            // whose logs were printed last
	settled     time.Time         // it has been seen to have failed, or to go back, since then; zero: it has not
}

// step takes the next sight. The managers decide how it stands.
func (p *stackProgress) step(s stackSight, now time.Time) progress.Outcome {
	o := progress.Outcome{Frame: stackFrame(s)}
	if p.brief {
		o.Frame = briefFrame(s)
	}
	p.message = s.stack.Message
	back := s.stack.Phase == stackspec.RollingBack || s.stack.Phase == stackspec.RolledBack
	if (back || s.stack.Phase == stackspec.Failed) && p.settled.IsZero() {
		p.settled = now
	}
	if p.settled.IsZero() {
		p.restartTimeout(s.stack.Services, now)
	}
	if slices.ContainsFunc(s.stack.Services, func(s stackspec.Progress) bool { return s.WaitsForData }) {
		p.restarted = now
	}
	switch {
	case s.stack.Revision > p.revision && (p.asked || p.settled.IsZero() || s.stack.Phase == stackspec.Deployed):
		o.Err = fmt.Errorf("stack %s: revision %d was deployed before revision %d had converged; see 'shoal stack history %s'", p.name, s.stack.Revision, p.revision, p.name)
	case s.stack.Phase == stackspec.Deployed, s.stack.Phase == stackspec.RolledBack && p.asked:
		o.Done = true
	case s.stack.Phase.IsStopped():
		o.Err = fmt.Errorf("stack %s was stopped", p.name)
	case s.stack.Phase == stackspec.Removing:
		o.Err = fmt.Errorf("stack %s is being removed", p.name)
	case s.stack.Phase == stackspec.RolledBack:
		o.Err = p.failed(s.stack, "; the stack was rolled back (--atomic=false keeps failed tasks for debugging)")
	case s.stack.Phase == stackspec.Failed && (p.asked || s.stack.Revision > p.revision):
		o.Err = p.failed(s.stack, "; deploy a correction or, if 'shoal stack history "+p.name+"' marks a revision as previous, "+
			"run 'shoal stack rollback "+p.name+"' to restore the last revision that worked")
	case s.stack.Phase == stackspec.Failed:
		o.Err = p.failed(s.stack, "; the failed deployment was left in place, run 'shoal stack rollback "+p.name+"' to roll back")
	case p.timeout > 0 && (!back || p.asked) && now.Sub(cmp.Or(p.restarted, p.began)) > p.timeout+patienceOfManagers:
		o.Err = &command.ExitError{Code: command.CodeTimeout, Err: fmt.Errorf("stack %s has not converged within --wait-timeout %s%s; it continues in background", p.name, p.timeout, waitsFor(s.stack))}
	}
	return o
}

// restartTimeout mirrors the managers, who count only the time that a step of a rollout takes to start its tasks.
func (p *stackProgress) restartTimeout(services []stackspec.Progress, now time.Time) {
	var steps []time.Time
	suspended := false
	for _, s := range services {
		if r := s.Rollout; r.Pending() {
			steps, suspended = append(steps, r.Since), suspended || r.Paused || r.Phase != rollout.Starting
		}
	}
	if suspended || !slices.EqualFunc(steps, p.steps, time.Time.Equal) {
		p.began, p.restarted = cmp.Or(p.lastSight, p.began), now
	}
	p.steps, p.lastSight = steps, now
}

// printLogs prints the output of each failed task once, without the sensitive values
// of the stack's tasks.
func (p *stackProgress) printLogs(w io.Writer, s stackSight) (printed bool) {
	for _, t := range s.tasks {
		maps.Copy(p.passwords, sensitive.InOutput(t.Spec))
	}
	logs := s.stack.FailureLogs
	if logs == nil || logs.Text == "" || logs.TaskID == p.printedTask {
		return false
	}
	p.printedTask = logs.TaskID
	format.WriteLastLogs(w, logs.TaskID, logs.Service, redact.ReplacerOf(p.passwords).Replace(logs.Text))
	return true
}

// patienceOfManagers is how long they have to notice that the time is up.
const patienceOfManagers = 2 * time.Second

// failed is the end of a deploy that did not converge, with what was done.
func (p *stackProgress) failed(s stackspec.Stack, done string) error {
	err := fmt.Errorf("stack %s has failed%s%s", p.name, because(s.Message), done)
	if p.timeout > 0 && p.settled.Sub(p.began) >= p.timeout {
		return &command.ExitError{Code: command.CodeTimeout, Err: err}
	}
	return err
}

// waitsFor names the first service that has not converged.
func waitsFor(s stackspec.Stack) string {
	for _, p := range s.Services {
		if !p.Converged {
			return fmt.Sprintf(" (service %s: %s)", p.Name, cmp.Or(p.Message, serviceText(p)))
		}
	}
	return ""
}

func serviceText(p stackspec.Progress) string {
	if p.Converged {
		return "converged" + because(p.Message)
	}
	return cmp.Or(p.Message, fmt.Sprintf("%d out of %d tasks", p.Running, p.Desired))
}

// stackFrame has a line for each service, and below those that are not there yet
// one for each task, as far as there is room.
func stackFrame(s stackSight) format.Frame {
	var f format.Frame
	n, room := 0, progress.MaxBars-len(s.stack.Services)
	for _, p := range s.stack.Services {
		if p.Converged {
			n++
		}
	}
	for _, p := range s.stack.Services {
		f.Bars = append(f.Bars, format.Bar{Name: p.Name, Text: serviceText(p)})
		if p.Converged {
			continue
		}
		bars := taskBars(p, s.tasks)
		if len(bars) <= room {
			f.Bars = append(f.Bars, bars...)
			room -= len(bars)
		}
	}
	phase := ""
	if s.stack.Phase == stackspec.RollingBack {
		phase = "rolling back" + because(s.stack.Message) + ": "
	}
	f.Header = fmt.Sprintf("stack %s: %s%d out of %d services converged", s.stack.Name, phase, n, len(s.stack.Services))
	return f
}

// briefFrame changes only with the phase of the stack and the state of its services.
func briefFrame(s stackSight) format.Frame {
	f := stackFrame(stackSight{stack: s.stack})
	phase := s.stack.Phase
	if phase == stackspec.Deployed || phase == stackspec.RolledBack && len(f.Bars) > 0 {
		return format.Frame{Bars: f.Bars, Footer: f.Header}
	}
	f.Header = fmt.Sprintf("stack %s: %s%s", s.stack.Name, phase, because(s.stack.Message))
	return f
}

// taskBars are the places of a service that are on their way.
func taskBars(p stackspec.Progress, tasks []swarm.Task) (bars []format.Bar) {
	current := map[string]*converge.Task{}
	for _, listed := range tasks {
		if listed.ServiceID != p.ID || listed.DesiredState == swarm.TaskStateRemove {
			continue
		}
		if t, place := converge.TaskOf(listed), placeName(listed); t.Supersedes(current[place]) {
			current[place] = t
		}
	}
	for place, t := range current {
		b := format.Bar{Name: p.Name + "." + place}
		progress.Fill(&b, t)
		if b.Text != "" {
			bars = append(bars, b)
		}
	}
	sort.Slice(bars, func(i, j int) bool { return format.NaturalLess(bars[i].Name, bars[j].Name) })
	return bars
}

// placeName is what follows a service's name in that of a task.
func placeName(t swarm.Task) string {
	if t.Slot != 0 {
		return strconv.Itoa(t.Slot)
	}
	return format.TruncateID(t.NodeID)
}
