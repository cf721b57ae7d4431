package stack

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
)

// shopSight is a stack of a service that runs, and one that does not yet.
func shopSight(phase stackspec.Phase, revision uint64) stackSight {
	t := func(id, service string, slot int, state swarm.TaskState) swarm.Task {
		return swarm.Task{ID: id, ServiceID: service, Slot: slot, DesiredState: swarm.TaskStateRunning, Status: swarm.TaskStatus{State: state}}
	}
	return stackSight{
		stack: stackspec.Stack{Name: "shop", Revision: revision, Phase: phase, Message: "service shop_web: no such image", Services: []stackspec.Progress{
			{ID: "d", Name: "shop_db", Converged: true, Running: 1, Desired: 1},
			{ID: "w", Name: "shop_web", Running: 1, Desired: 2, Message: "waits for shop_db"},
		}},
		tasks: []swarm.Task{t("1", "d", 1, "running"), t("2", "w", 2, "preparing"), t("3", "w", 1, "running")},
	}
}

func TestStackProgressShowsServicesAndTheTasksOnTheirWay(t *testing.T) {
	p := stackProgress{name: "shop", revision: 2}
	o := p.step(shopSight(stackspec.Deploying, 2), time.Now())
	want := format.Frame{Header: "stack shop: 1 out of 2 services converged", Bars: []format.Bar{
		{Name: "shop_db", Text: "converged"},
		{Name: "shop_web", Text: "waits for shop_db"},
		{Name: "shop_web.1", Text: "running", Current: 9, Total: 9},
		{Name: "shop_web.2", Text: "preparing", Current: 6, Total: 9},
	}}
	if o.Done || o.Err != nil || fmt.Sprint(o.Frame) != fmt.Sprint(want) {
		t.Errorf("done %t, err %v\n got %v\nwant %v", o.Done, o.Err, o.Frame, want)
	}
}

// Many services leave no room for their tasks.
func TestStackProgressLeavesTasksOut(t *testing.T) {
	s := shopSight(stackspec.Deploying, 2)
	for i := range progress.MaxBars {
		s.stack.Services = append(s.stack.Services, stackspec.Progress{ID: fmt.Sprint(i), Name: fmt.Sprintf("shop_%d", i)})
	}
	if o := (&stackProgress{}).step(s, time.Now()); len(o.Frame.Bars) != progress.MaxBars+2 {
		t.Errorf("%d lines", len(o.Frame.Bars))
	}
}

func TestStackProgressEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		phase    stackspec.Phase
		revision uint64
		timeout  time.Duration
		after    time.Duration
		asked    bool
		done     bool
		code     int
		err      string
	}{
		"deployed":                     {phase: stackspec.Deployed, revision: 2, done: true},
		"under way":                    {phase: stackspec.Deploying, revision: 2, after: time.Hour},
		"going back":                   {phase: stackspec.RollingBack, revision: 3, after: time.Hour, timeout: time.Minute},
		"rolled back":                  {phase: stackspec.RolledBack, revision: 3, code: 1, err: "stack shop has failed: service shop_web: no such image; the stack was rolled back (--atomic=false keeps failed tasks for debugging)"},
		"rolled back, as it was asked": {phase: stackspec.RolledBack, revision: 2, asked: true, done: true},
		"rolled back in time":          {phase: stackspec.RolledBack, revision: 3, timeout: time.Minute, after: time.Second, code: 1, err: "has failed"},
		"rolled back by time":          {phase: stackspec.RolledBack, revision: 3, timeout: time.Minute, after: time.Minute, code: command.CodeTimeout, err: "has failed"},
		"left as it is":                {phase: stackspec.Failed, revision: 2, code: 1, err: "; the failed deployment was left in place, run 'shoal stack rollback shop' to roll back"},
		"out of time, nobody acts":     {phase: stackspec.Deploying, revision: 2, timeout: time.Minute, after: time.Hour, code: command.CodeTimeout, err: "has not converged within --wait-timeout 1m0s (service shop_web: waits for shop_db)"},
		"not even back":                {phase: stackspec.Failed, revision: 3, code: 1, err: "has failed"},
		"another deploy":               {phase: stackspec.Deploying, revision: 3, code: 1, err: "revision 3 was deployed before revision 2 had converged"},
		"removed":                      {phase: stackspec.Removing, revision: 2, code: 1, err: "is being removed"},
	} {
		t.Run(name, func(t *testing.T) {
			began := time.Now()
			p := stackProgress{name: "shop", revision: 2, timeout: tt.timeout, began: began, asked: tt.asked}
			o := p.step(shopSight(tt.phase, tt.revision), began.Add(tt.after))
			code := 0
			if exit, ok := errors.AsType[*command.ExitError](o.Err); ok {
				code = exit.Code
			} else if o.Err != nil {
				code = 1
			}
			if o.Done != tt.done || code != tt.code || o.Err != nil && !strings.Contains(o.Err.Error(), tt.err) {
				t.Errorf("done %t, exit %d, %v", o.Done, code, o.Err)
			}
		})
	}
}
