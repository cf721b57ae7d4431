package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/autoscale"
	"shoal/api/stackspec"
	"shoal/api/timeline"
	"shoal/manager/plan/audit"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

func (b *builder) addRevisions() {
	for stack := range b.visible.Stacks() {
		for r := range b.whole.StackRevisions(stack.Name) {
			if e := revisionEntry(r); b.wants(e) {
				e.Details = query.RevisionChanges(b.whole, r.Stack, r.Number)
				b.append(e)
			}
		}
	}
}

func revisionEntry(r *state.StackRevision) timeline.Entry {
	e := timeline.Entry{At: r.CreatedAt, Kind: timeline.Deploy, Stack: r.Stack, Revision: r.Number, Author: r.Author, Commit: r.Commit}
	if r.Outcome != "" {
		e.End = r.UpdatedAt
	}
	isRollback := r.RollbackTo != 0 || r.ReleaseRollback
	if isRollback {
		e.Kind = timeline.Rollback
	}
	switch r.Author {
	case "":
		e.Text = "a user " + audit.RevisionAction(r)
	case stackspec.Automatic:
		e.Text = "shoal " + audit.RevisionAction(r)
	default:
		e.Text = r.Author + " " + audit.RevisionAction(r)
	}
	if r.Author == stackspec.Automatic && !isRollback { // nothing was deployed
		e.Kind = timeline.Change
		e.Text = fmt.Sprintf("shoal saved stack %s as revision %d", r.Stack, r.Number)
	}
	repeatsCommit := r.Commit.Hash != "" && strings.HasPrefix(r.Message, r.Commit.Short()) // as that of a Git source
	if r.Message != "" && !repeatsCommit {
		e.Text += " (" + strings.Join(strings.Fields(r.Message), " ") + ")"
	}
	if r.Outcome == stackspec.Failed || r.Outcome == stackspec.RolledBack {
		e.Severity = timeline.Warning
		e.Text += "; it failed"
	}
	return e
}

func (b *builder) addRehearsals() {
	for r := range b.visible.Rehearsals("") {
		b.add(rehearsalEntry(r.Status))
	}
}

func rehearsalEntry(r stackspec.Rehearsal) timeline.Entry {
	const maxLogLines = 10
	e := timeline.Entry{
		At: r.StartedAt, End: r.EndedAt, Kind: timeline.Rehearsal, Stack: r.Stack, Revision: r.Revision,
		Author: r.Author, Commit: r.Commit, Details: slices.Clone(r.Steps),
	}
	who := cmp.Or(r.Author, "a user")
	if r.Author == stackspec.Automatic {
		who = "shoal"
	}
	e.Text = who + " rehearsed a deploy of stack " + r.Stack + "; " + r.Summary()
	if r.Result == stackspec.RehearsalFailed || r.Result == stackspec.RehearsalInconclusive {
		e.Severity = timeline.Warning
	}
	if r.Activity != "" {
		e.Details = append(e.Details, r.Activity+"…")
	}
	if logs := query.Deref(r.Logs); logs.Text != "" {
		lines := strings.Split(strings.TrimSpace(logs.Text), "\n")
		for _, line := range lines[max(len(lines)-maxLogLines, 0):] {
			e.Details = append(e.Details, logs.Service+" | "+line)
		}
	}
	return e
}

// addAudits adds the changes by users. A stack's readers get those to its objects, but not who entered its containers.
func (b *builder) addAudits() {
	var oldest, lastUnassigned time.Time
	for a := range b.whole.Audits() {
		if oldest.IsZero() {
			oldest = a.Time()
		}
		if a.Action == "" {
			lastUnassigned = a.Time()
		}
		if a.Topic != timeline.Access || b.rights == nil {
			b.addAudit(a)
		}
	}
	b.addGap(lastUnassigned, "the cluster's earlier version did not record ended problems and changes by hand")
	if b.whole.AuditCount() >= audit.MaxRecords {
		b.addGap(oldest, fmt.Sprintf("the audit log keeps %d records", audit.MaxRecords))
	}
	if accesses := audit.Accesses(b.whole); len(accesses) >= audit.MaxAccesses && b.rights == nil {
		b.addGap(accesses[0].Time(), fmt.Sprintf("the audit log keeps %d accesses to containers", audit.MaxAccesses))
	}
}

func (b *builder) addAudit(a *state.Audit) {
	for _, stack := range a.Stacks {
		r := b.whole.StackRevision(stack, a.Revision)
		if isListedAsRevision := r != nil && r.CreatedAt.Equal(a.CreatedAt); isListedAsRevision {
			continue
		}
		e := timeline.Entry{
			At: a.Time(), Kind: a.Topic, Stack: stack, Service: a.Service, Revision: a.Revision,
			Author: a.Who, Commit: a.Commit, Text: a.Who + " " + a.Action,
		}
		if !b.wants(e) {
			continue
		}
		b.append(e)
		if stack == "" { // the change of a node is not repeated for each of its stacks
			return
		}
	}
}

// addScaling adds the autoscaler's changes. The audit log has those by hand, with their author.
func (b *builder) addScaling() {
	applied := []autoscale.Action{autoscale.ActionScale, autoscale.ActionSleep, autoscale.ActionWake}
	lastServiceID := ""
	for d := range b.visible.ScalingDecisions("") {
		stack, _ := rbac.StackOf(b.whole, d)
		if isOldest := d.ServiceID != lastServiceID; isOldest && d.Number > 1 {
			b.addStackGap(stack, d.Decision.At, "older decisions of the autoscaler of service "+d.Service+" are not kept")
		}
		lastServiceID = d.ServiceID
		if !slices.Contains(applied, d.Decision.Action) || d.Decision.From == d.Decision.To {
			continue
		}
		text := "the autoscaler " + audit.Scaling(d.Service, d.Decision.From, d.Decision.To)
		b.add(timeline.Entry{
			At: d.Decision.At, Kind: timeline.Scale, Stack: stack, Service: d.Service,
			Author: stackspec.Automatic, Text: withReason(text, d.Decision.Message),
		})
	}
}

func withReason(text, reason string) string {
	if reason == "" {
		return text
	}
	return text + ": " + strings.Join(strings.Fields(reason), " ")
}
