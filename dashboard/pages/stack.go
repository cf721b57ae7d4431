package pages

import (
	"cmp"
	"context"
	"slices"

	"shoal/api"
	"shoal/api/overview"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
)

// stackRow is a stack with the totals of its services.
type stackRow struct {
	stackspec.Stack
	Problem          *api.Problem
	Converged        int
	Running, Desired uint64
}

func newStackRow(s stackspec.Stack) stackRow {
	row := stackRow{Stack: s}
	for _, p := range s.Services {
		row.Running += p.Running
		row.Desired += p.Desired
		if p.Converged {
			row.Converged++
		}
	}
	return row
}

func stacksPage(ctx context.Context, r request) (page, error) {
	stacks, err := r.Client.ListStacks(ctx)
	withProblems := func(s stackspec.Stack) stackRow {
		row := newStackRow(s)
		row.Problem = r.Problems.ofStack(s.Name).Worst()
		return row
	}
	rows := newList(r, mapped(stacks, withProblems), func(s stackRow) []string { return []string{s.Name, string(s.Phase)} })
	return page{Title: "Stacks", Template: "stacks", Data: rows, Actions: []action{addSourceAction(r)}}, err
}

type stackData struct {
	Stack    stackRow
	Services list[overview.Service]
	Facts    []fact
	Charts   chartSection
}

func stackPage(ctx context.Context, r request) (page, error) {
	stack, err := r.Client.InspectStack(ctx, r.name())
	if err != nil {
		return page{}, err
	}
	source, errSource := loadGitSource(ctx, r, stack.Name)
	isRelease, errRelease := isInstalled(ctx, r, stack.Name)
	o, errOverview := r.Client.Overview(ctx, overview.Query{Stack: stack.Name})
	err = cmp.Or(errSource, errRelease, errOverview)
	var facts factList
	facts.addClone(stack.Clone)
	facts.addGitSource(source)
	facts.add("Networks", stack.Networks...)
	facts.add("Secrets", stack.Secrets...)
	facts.add("Generated secrets", stack.GeneratedSecrets...)
	facts.add("Configs", stack.Configs...)
	charts := workloadCharts(r.period(lastDay), "stacks", stack.Name, "Tasks")
	pg := stackHeading(r, stack, "stack", stackData{newStackRow(stack), serviceList(r, o.Services), facts, charts})
	pg.Script = "charts"
	allowed := r.Identity.CanDeploy(stack.Name)
	pg.Actions = rolloutActions("stack", stack.Name, allowed, o.Services...)
	pg.Actions = append(pg.Actions, cloneAction(r, stack))
	pg.Actions = append(pg.Actions, lifecycleActions(r, stack.Name, stack.Phase, source, isRelease)...)
	mayRollBack := stack.Revision > 0 && stack.Phase != stackspec.RollingBack // which would return to the bad revision
	if err != nil || !mayRollBack {
		return pg, err
	}
	revisions, err := r.Client.StackRevisions(ctx, stack.Name)
	pg.Actions = append(pg.Actions, defaultRollback("stacks", stack.Name, stackRollback(revisions), len(revisions), allowed)...)
	return pg, err
}

func stackHeading(r request, s stackspec.Stack, template string, data any) page {
	problems := r.Problems.ofStack(s.Name)
	return page{
		Title: s.Name, Parents: []link{{Text: "Stacks", URL: "/stacks"}}, Badge: stackBadge(string(s.Phase), problems), Problems: problems,
		Tabs: tabs(r, objectPath("stacks", s.Name), "Logs", "Requests", "Definition", "History"), Template: template, Data: data,
	}
}

func stackLogsPage(ctx context.Context, r request) (page, error) {
	stack, err := r.Client.InspectStack(ctx, r.name())
	pg := stackHeading(r, stack, "logs", logsData{objectPath("stream/stack-logs", stack.Name), command("stack", "logs", "--follow", stack.Name)})
	pg.Script = "logs"
	return pg, err
}

type definitionData struct {
	Compose  string // replaces Objects
	Revision uint64
	Objects  []specdiff.Change
}

// stackDefinitionPage is not polled, because reading a release's values is audited.
func stackDefinitionPage(ctx context.Context, r request) (page, error) {
	stack, err := r.Client.InspectStack(ctx, r.name())
	if err != nil {
		return page{}, err
	}
	revisions, err := r.Client.StackRevisions(ctx, stack.Name)
	if err != nil {
		return page{}, err
	}
	var data definitionData
	if i := slices.IndexFunc(revisions, func(rev stackspec.Revision) bool { return rev.Current }); i >= 0 {
		data, err = describeRevision(ctx, r, stack.Name, revisions[i])
	}
	pg := stackHeading(r, stack, "definition", data)
	pg.Fixed = true
	return pg, err
}

func describeRevision(ctx context.Context, r request, stack string, rev stackspec.Revision) (definitionData, error) {
	data := definitionData{Revision: rev.Number}
	masker, err := stackMasker(ctx, r, stack)
	if err != nil {
		return data, err
	}
	if r.composer == nil {
		data.Objects = masker.DescribeStack(rev.Spec)
		return data, nil
	}
	claims, err := r.Client.ListClaims(ctx) // revisions have none
	if err != nil {
		return data, err
	}
	for _, c := range claims {
		if c.Labels[stackspec.Label] == stack {
			rev.Spec.Claims = append(rev.Spec.Claims, c.Claim)
		}
	}
	data.Compose, err = r.composer.Describe(stack, rev.Spec, masker)
	return data, err
}
