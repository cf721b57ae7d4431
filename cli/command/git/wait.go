package git

import (
	"context"
	"fmt"
	"time"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
)

// reportTime is how long the task of a source may take to start, and to read its repository.
const reportTime = 6 * time.Minute

// hintTime is how long that usually takes at most.
const hintTime = 30 * time.Second

// await follows a source until a request to sync, or with 0 its first commit, has an outcome. It returns what it has last seen.
func await(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string, request uint64) (last gitspec.Source, _ error) {
	if w.Detach {
		return last, nil
	}
	readingSince := time.Now()
	look := func(ctx context.Context) (progress.Outcome, error) {
		source, err := api.InspectGitSource(ctx, name)
		if err != nil {
			return progress.Outcome{}, err
		}
		last = source
		o := outcomeOf(source, request)
		if source.WaitsFor != "" || source.IsBuilding() {
			readingSince = time.Now()
		}
		switch elapsed := time.Since(readingSince); {
		case o.Err != nil || o.Done:
		case elapsed > reportTime:
			o.Err = fmt.Errorf("the task of the source has not reported within %s: %s", reportTime, diagnose(ctx, api, source))
		case elapsed > hintTime:
			o.Frame.Header += "; this is taking long, see 'shoal service logs " + source.Service + "'"
		}
		return o, nil
	}
	left := progress.Abandoned(ctx, fmt.Errorf("stopped waiting for stack %s, whose source continues; see 'shoal git ls'", name))
	err := progress.Watch(ctx, w.Timeout, progress.Display(s, w.Quiet), look, left)
	if last.SyncsDone >= request && last.Failure.Error == "" {
		s.Warn(format.GitSourceWarnings(last))
	}
	return last, err
}

// diagnose returns why the task of a source is silent. Only an admin can see that task.
func diagnose(ctx context.Context, api *client.Client, source gitspec.Source) string {
	why, err := api.Why(ctx, source.Service)
	if err != nil {
		return "an admin can run 'shoal why " + source.Service + "'"
	}
	return why.Cause
}

func outcomeOf(source gitspec.Source, request uint64) (o progress.Outcome) {
	isHandled := source.SyncsDone >= request
	awaitsNewTask := source.SyncsDone < source.Generation
	isAbsent := source.Absence != nil && source.Absence.Overdue && !awaitsNewTask
	d := source.Deploy
	status := "reading " + source.URL
	switch failure := source.Failure; {
	case source.Paused != "":
		o.Err = fmt.Errorf("the source of stack %s was paused (%s)", source.Stack, source.Paused)
	case source.Plan != "":
		o.Done = true
		status = "dry run; nothing is deployed"
	case isHandled && failure.Commit.Hash != "":
		o.Err = fmt.Errorf("commit %s was not deployed: %s", failure.Commit.Short(), failure.Error)
	case isHandled && failure.Error != "", isAbsent:
		o.Err = fmt.Errorf("%s", failure.Error)
	case isHandled && d.Outcome == gitspec.Failed:
		o.Err = fmt.Errorf("commit %s failed: %s; see 'shoal service failures --logs --stack %s'", d.Commit.Short(), d.Error, source.Stack)
	case isHandled && d.Outcome == gitspec.Replaced:
		o.Err = fmt.Errorf("another deploy replaced commit %s before it had converged", d.Commit.Short())
	case isHandled && d.Outcome != "":
		o.Done = d.Outcome == gitspec.Deployed
		status = fmt.Sprintf("%s commit %s (%s)", d.Outcome, d.Commit.Short(), d.Commit.Subject)
		if source.AwaitsPromotion {
			status += ", waiting for " + source.WaitsFor
		}
	case source.WaitsFor != "":
		status = "waiting for " + source.WaitsFor
	case source.IsBuilding():
		status = "building commit " + source.Pending.Commit.Short()
	case source.Absence != nil:
		status = "waiting for the task of the source (" + source.Absence.Task + ")"
	}
	if o.Err == nil {
		o.Frame.Header = "stack " + source.Stack + ": " + status
	}
	return o
}
