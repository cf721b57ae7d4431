package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/load/recovery"
	"shoal/cli/workflow/provision/plan"
	"shoal/internal/text/constraint"
	"shoal/internal/text/shellword"
)

// Source is what a cluster is rebuilt from.
type Source struct {
	recovery.File
	// Backup is the ID of a backup of the state, or empty for the newest.
	Backup string
	// IsTrial leaves the cluster of the backups, and the contexts that reach it, alone.
	IsTrial bool
}

// Rebuild is Create for a cluster that has lost its hosts. It restores the state, the images and the volumes.
func Rebuild(ctx context.Context, s *command.Shell, setup Setup, source Source, destinations []string) error {
	r, err := newRun(s, setup.Options)
	if err != nil {
		return err
	}
	defer r.close(ctx)
	f := &formation{run: r, setup: setup, source: &source}
	searchCtx, endSearch := context.WithCancel(ctx)
	searchResult := f.searchOldManagers(searchCtx)
	defer func() {
		endSearch()
		_ = searchResult() // rehearse has reported it if it matters
	}()
	if err := f.inspectNamed(ctx, destinations); err != nil {
		return err
	}
	if err := f.findEarlierRebuild(ctx); err != nil {
		return err
	}
	if f.manager == nil {
		f.lastCheck = searchResult
	}
	if err := f.shell.CheckContextNameFor(source.Cluster); err != nil {
		return err
	}
	if err := f.prepare(ctx); err != nil || r.DryRun {
		return err
	}
	steps := []func(context.Context) error{f.apply, f.moveContext, f.configure, f.replaceLostNodes, f.restoreData}
	if source.IsTrial {
		steps = []func(context.Context) error{f.apply, f.replaceLostNodes, f.restoreData}
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return stopped(ctx, err)
		}
	}
	return stopped(ctx, f.reportRebuild(ctx))
}

// searchOldManagers starts to look for a manager that the contexts know. Hosts that are off take seconds to fail,
// so that runs beside the other checks. The result waits for the search, and fails if it has found one.
func (f *formation) searchOldManagers(ctx context.Context) (result func() error) {
	var search errgroup.Group
	search.Go(func() error {
		if f.source.IsTrial {
			return nil
		}
		address, err := f.shell.FindManagerOf(ctx, f.source.Cluster)
		if address != "" {
			return fmt.Errorf("%s: %s", address, stillManages)
		}
		return err
	})
	return search.Wait
}

const stillManages = "is still a manager of this cluster, and may have newer data than the backups: " +
	"see 'shoal status', or turn all old hosts off before the rebuild"

// findEarlierRebuild looks for a named host on which the state was restored, and refuses other nodes of the cluster.
func (f *formation) findEarlierRebuild(ctx context.Context) error {
	inspected, problems := sortOut(f.named)
	var refusals []plan.Problem
	for _, h := range inspected {
		if h.ClusterID != f.source.Cluster {
			continue
		}
		version, err := h.api.Version(ctx)
		if err != nil || version.Role != swarm.NodeRoleManager {
			const text = "is still a node of this cluster, and may have newer data than the backups: omit it, so that it reconnects with its volumes"
			refusal := plan.Problem{Host: h.Name, Text: text}
			if f.source.IsTrial {
				refusal.Text = errOtherPurpose.Error()
			}
			refusals = append(refusals, refusal)
			continue
		}
		isRebuilt, err := f.resume(ctx, h)
		if isRebuilt {
			return nil
		}
		refusal := plan.Problem{Host: h.Name, Text: stillManages}
		switch {
		case errors.Is(err, errOtherPurpose):
			refusal.Text = err.Error()
		case err != nil:
			refusal.Text = "is a manager of this cluster, which does not respond: " + err.Error()
		}
		refusals = append(refusals, refusal)
	}
	if len(refusals) == 0 {
		return nil
	}
	return refuse(append(problems, refusals...))
}

var errOtherPurpose = errors.New("cannot be in both a trial and the real cluster: choose another host, or reinstall one that has had a trial")

// resume continues with the cluster of a manager if that was rebuilt on it, or is being rebuilt.
func (f *formation) resume(ctx context.Context, h *host) (isRebuilt bool, _ error) {
	cluster, err := h.api.InspectSwarm(ctx)
	if err != nil {
		return false, err
	}
	members, err := listMembers(ctx, h.api)
	if err != nil {
		return false, err
	}
	hasReplaced := slices.ContainsFunc(members, func(m plan.Member) bool { return m.Labels[constraint.ReplacesLabel] != "" })
	if isTrial := cluster.TrialRebuild != nil; isTrial != f.source.IsTrial {
		return false, errOtherPurpose
	}
	if !cluster.Rebuilding && !hasReplaced {
		return false, nil
	}
	f.manager = h.api
	f.members = slices.DeleteFunc(members, func(m plan.Member) bool { return m.CreatedAt.Before(cluster.RestoredAt) && !m.Ready })
	return true, nil
}

// restoreState takes the place of found. The ports and the encryption are known only afterwards.
func (f *formation) restoreState(ctx context.Context, h *host) error {
	p := f.placement(h)
	f.progress(h, "restoring the cluster's state as a %s", p.Role())
	file, err := f.source.Marshal()
	if err != nil {
		return err
	}
	args := []string{"restore", "--from", "-", "--advertise-addr", p.Addr.String(), "--output", "json"}
	if f.source.Backup != "" {
		args = append(args, "--backup", f.source.Backup)
	}
	if f.source.IsTrial {
		args = append(args, "--trial")
	}
	out, err := h.session.Run(ctx, "printf '%s' "+shellword.Quote(string(file))+" | "+h.shoal(args...))
	if err != nil {
		return fmt.Errorf("restore the cluster's state: %w\nCheck that the recovery file is complete and current", err)
	}
	var backup volumespec.Backup
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&backup); err != nil {
		return fmt.Errorf("read the result of 'shoal restore': %w", err)
	}
	f.progress(h, "restored the state as of %s (backup %s)", backup.TakenAt.UTC().Format(time.RFC3339), backup.ID)
	f.manager = h.api
	if err := h.identify(ctx); err != nil {
		return err
	}
	assumed := f.ports
	if err := f.readSettings(ctx); err != nil {
		return err
	}
	if err := f.checkEncryption(); err != nil {
		return err
	}
	if slices.Equal(assumed.Nodes, f.ports.Nodes) && slices.Equal(assumed.Routes, f.ports.Routes) {
		return nil
	}
	return each(f.all, func(h *host) error { return f.grantAccess(ctx, h) })
}

// moveContext keeps the name of the cluster's context, which projects and scripts refer to.
func (f *formation) moveContext(context.Context) error {
	return f.shell.MoveContextOf(f.source.Cluster, f.firstManager().session.URL())
}
