package provision

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/workflow/outside"
	"shoal/cli/workflow/provision/plan"
	"shoal/core/converge"
)

var errIncomplete = errors.New("the cluster is rebuilt, except for what is listed above")

// reportRebuild waits for the services, and prints what is missing and what is left to the user.
func (f *formation) reportRebuild(ctx context.Context) error {
	fmt.Fprintln(f.shell.Out, "Waiting for the services to start")
	down, err := f.awaitServices(ctx)
	if err != nil {
		return err
	}
	f.spreadTasks(ctx)
	diagnosis := f.diagnose(ctx)
	if diagnosis != nil && !errors.Is(diagnosis, errDiagnosis) {
		return diagnosis
	}
	success := "The cluster is rebuilt, and its services are running. The recovery file stays valid."
	if f.source.IsTrial {
		success = "The trial has succeeded: its services are running on the restored data."
		err = f.printTrial(ctx)
	} else {
		err = errors.Join(f.printDNS(ctx), f.printSuspension(ctx))
	}
	if err != nil {
		return err
	}
	if f.failedRestores == nil && len(down) == 0 {
		fmt.Fprintln(f.shell.Out, "\n"+success)
		return diagnosis
	}
	fmt.Fprintln(f.shell.Out, "\nMissing:")
	if f.failedRestores != nil {
		fmt.Fprintln(f.shell.Out, "  "+strings.ReplaceAll(f.failedRestores.Error(), "\n", "\n  "))
	}
	for _, name := range down {
		f.printCause(ctx, name)
	}
	return errIncomplete
}

// awaitServices returns the names of those that do not run. It does not wait for a stack that lacks a volume.
func (f *formation) awaitServices(ctx context.Context) (down []string, _ error) {
	stranded, err := f.servicesWithoutData(ctx)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	err = f.await(ctx, "the services", func(ctx context.Context) error {
		stacks, err := f.listProgress(ctx)
		if err != nil {
			return err
		}
		var isStarting bool
		down, isStarting = plan.ServicesDown(stacks, stranded, time.Since(began))
		if isStarting {
			return fmt.Errorf("%s has not started", down[0])
		}
		return nil
	})
	exit, isExit := errors.AsType[*command.ExitError](err)
	isTimeout := isExit && exit.Code == command.CodeTimeout
	if isTimeout && len(down) > 0 {
		return down, nil
	}
	return down, err
}

func (f *formation) servicesWithoutData(ctx context.Context) (services []string, _ error) {
	members, err := listAllMembers(ctx, f.manager)
	if err != nil {
		return nil, err
	}
	volumes, err := f.manager.ListVolumes(ctx, false)
	for _, v := range volumes {
		wasOnLostNode := v.Location.ID != "" && v.Location.Driver.Local() && findMember(members, v.Location.NodeID) == nil
		if wasOnLostNode || v.Phase == volumespec.Lost {
			services = append(services, v.Services...)
		}
	}
	return services, err
}

// listProgress returns the services by stack. One outside any stack is alone in its list.
func (f *formation) listProgress(ctx context.Context) (groups [][]stackspec.Progress, _ error) {
	stacks, err := f.manager.ListStacks(ctx)
	if err != nil {
		return nil, err
	}
	for _, stack := range stacks {
		groups = append(groups, stack.Services)
	}
	services, err := f.manager.ServiceList(ctx, swarm.ServiceListOptions{Status: true})
	for _, s := range services {
		mayEnd := converge.IsJob(&s.Spec) || converge.RunsOnce(&s.Spec)
		if s.Spec.Labels[stackspec.Label] == "" && !mayEnd && s.ServiceStatus != nil {
			groups = append(groups, []stackspec.Progress{{Name: s.Spec.Name, Running: s.ServiceStatus.RunningTasks, Desired: s.ServiceStatus.DesiredTasks}})
		}
	}
	return groups, err
}

// spreadTasks moves the replicas that the first host got before the others had joined.
func (f *formation) spreadTasks(ctx context.Context) {
	balances, err := f.manager.PreviewRebalance(ctx)
	for _, b := range balances {
		if len(b.Moves) > 0 && err == nil {
			_, err = f.manager.RebalanceService(ctx, b.ServiceID)
		}
	}
	if err != nil {
		f.warn("some replicas may share a host: %v; run 'shoal rebalance --all'", err)
	}
}

func (f *formation) printCause(ctx context.Context, service string) {
	why, err := f.manager.Why(ctx, service)
	if err != nil {
		fmt.Fprintf(f.shell.Out, "  service %s is not running: see 'shoal status %[1]s'\n", service)
		return
	}
	fmt.Fprintf(f.shell.Out, "  service %s: %s\n", service, why.Cause)
	for _, fix := range why.Fixes {
		fmt.Fprintf(f.shell.Out, "    %s\n", fix)
	}
}

func (f *formation) printDNS(ctx context.Context) error {
	status, err := f.manager.ListRoutes(ctx)
	if err != nil {
		return fmt.Errorf("list the routes: %w", err)
	}
	var names, addresses []string
	for _, route := range status.Routes {
		names = append(names, route.Host)
	}
	for _, proxy := range status.Nodes {
		node, err := f.manager.InspectNode(ctx, proxy.ID)
		if err != nil {
			return err
		}
		for _, addr := range outside.TargetOf(ctx, node).Addrs {
			addresses = append(addresses, addr.String())
		}
	}
	slices.Sort(names)
	if len(names) > 0 && len(addresses) > 0 {
		fmt.Fprintf(f.shell.Out, "\nPoint these names to %s in DNS:\n  %s\n", strings.Join(addresses, ", "), strings.Join(slices.Compact(names), "\n  "))
	}
	return nil
}

func (f *formation) printTrial(ctx context.Context) error {
	cluster, err := f.manager.InspectSwarm(ctx)
	if err != nil {
		return err
	}
	if trial := cluster.TrialRebuild; trial != nil && len(trial.LeftOut) > 0 {
		fmt.Fprintf(f.shell.Out, "\nLeft out of the trial:\n  %s\n", strings.Join(trial.LeftOut, "\n  "))
	}
	fmt.Fprintf(f.shell.Out, "\nExamine the trial with 'shoal --host %s ls'. Its hosts have your data and secrets, so destroy them afterwards.\n", f.firstManager().session.URL())
	return nil
}

func (f *formation) printSuspension(ctx context.Context) error {
	cluster, err := f.manager.InspectSwarm(ctx)
	if err == nil && cluster.AccessSuspended != nil && *cluster.AccessSuspended {
		fmt.Fprintln(f.shell.Out, "\nTokens, certificates and logins are suspended. Repeat the revocations since the backup, then run 'shoal token confirm'.")
	}
	return err
}
