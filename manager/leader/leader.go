// Package leader connects the controllers of tasks, stacks, releases and volumes to each other
// and to the API. They need neither Raft nor a network, so tests use the same wiring.
package leader

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/usage"
	"shoal/core/volumerpc"
	"shoal/manager/api"
	"shoal/manager/controller"
	"shoal/manager/controller/autoscaler"
	"shoal/manager/controller/certificate"
	"shoal/manager/controller/clone"
	"shoal/manager/controller/encryption"
	"shoal/manager/controller/gitsource"
	"shoal/manager/controller/imageupdate"
	"shoal/manager/controller/login"
	"shoal/manager/controller/notifier"
	"shoal/manager/controller/oneoff"
	"shoal/manager/controller/problem"
	"shoal/manager/controller/promoter"
	"shoal/manager/controller/referent"
	"shoal/manager/controller/rehearsal"
	"shoal/manager/controller/release"
	"shoal/manager/controller/stack"
	"shoal/manager/controller/volume"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/control"
	"shoal/manager/plan/quota"
	"shoal/manager/task/allocator"
	"shoal/manager/task/cron"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/reaper"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// Config is the store, and how the controllers reach the nodes.
type Config struct {
	Store        controller.Store
	Agent        func(nodeID string) volumerpc.Agent
	Usage        func(ctx context.Context, nodeID string) (usage.Report, error)
	Tail         controller.Tail
	HostNetworks func(context.Context) []allocator.HostNetwork
	Log          *slog.Logger

	Suspended func() bool // reports whether rescheduling is suspended; optional
	// ResolveTag looks up the tags that services follow. Optional.
	ResolveTag imageupdate.ResolveFunc
	// StateDiffers returns which managers have another state than the leader. Optional.
	StateDiffers func() map[string]bool
	Signals      http.RoundTripper     // reaches the autoscaler's signals and webhooks; optional
	Registerer   prometheus.Registerer // optional
}

// Leader has the controllers, and the API that reports on them.
type Leader struct {
	API      *api.API
	Runner   *controller.Runner
	Failover *operation.Failover
	Problems *problem.Monitor
	Notifier *notifier.Notifier
	// Controllers are keyed by their name in metrics and messages. The caller may add its own.
	Controllers map[string]controller.Controller
}

// New creates the controllers, and the API from handlers and what the controllers add to it.
func New(c Config, handlers api.Config) (*Leader, error) {
	store, log, metrics := c.Store, c.Log, c.Registerer
	runner, errRunner := controller.New(controller.Config{Log: log, Registerer: metrics})
	tasks, errTasks := orchestrator.New(orchestrator.Config{Store: store, Rollbacks: control.Rollbacks{}, Log: log, Registerer: metrics})
	addresses, errAddresses := allocator.New(allocator.Config{Store: store, Log: log, Registerer: metrics})
	placement, errPlacement := scheduler.New(scheduler.Config{Store: store, Log: log, Registerer: metrics})
	garbage, errGarbage := reaper.New(reaper.Config{Store: store, Registerer: metrics})
	jobs, errJobs := cron.New(cron.Config{Store: store, Log: log, Registerer: metrics, Quotas: quota.Admitter{}})
	scaler, errScaler := autoscaler.New(autoscaler.Config{Store: store, Usage: c.Usage, Transport: c.Signals, Log: log, Registerer: metrics})
	volumes, errVolumes := volume.New(volume.Config{Store: store, Agent: c.Agent, Log: log, Registerer: metrics})
	if err := errors.Join(errRunner, errTasks, errAddresses, errPlacement, errGarbage, errJobs, errScaler, errVolumes); err != nil {
		return nil, err
	}
	var operations *operation.Controller
	cloneDependencies := func(v *state.View, op *state.VolumeOperation, parent *state.Service) ([]state.Change, error) {
		return clone.PlanDrill(v, op, parent, operations.Planner, time.Now())
	}
	operations, err := operation.New(operation.Config{
		Store: store, Agent: c.Agent, Used: volumes.Used, Tail: c.Tail, Peers: handlers.Peers, CloneDependencies: cloneDependencies, Log: log, Registerer: metrics,
	})
	if err != nil {
		return nil, err
	}
	stacks, err := stack.New(stack.Config{Store: store, Volumes: operations.Planner, CheckRoutes: routeChecks(handlers.Nodes), Tail: c.Tail, Log: log})
	if err != nil {
		return nil, err
	}
	releases := release.New(release.Config{Store: store, Volumes: operations.Planner, Tail: c.Tail, Log: log})
	rehearsals := rehearsal.Controller{Store: store, Volumes: operations.Planner, Usage: c.Usage, CheckRoutes: routeChecks(handlers.Nodes), Tail: c.Tail, Log: log}
	handlers.Usage = c.Usage
	leases := &oneoff.Leases{Store: store}
	handlers.RenewOneOff = leases.Renew
	handlers.GitContacts = &gitsource.Contacts{}
	failover := operations.NewFailover(c.Suspended)
	l := &Leader{Runner: runner, Failover: failover, Controllers: map[string]controller.Controller{
		"orchestrator":   tasks.Run,
		"allocator":      addresses.Run,
		"scheduler":      placement.Run,
		"rebalancing":    placement.Rebalance,
		"reaper":         garbage.Run,
		"git-sources":    gitsource.Controller(store),
		"git-contacts":   handlers.GitContacts.Run,
		"references":     referent.Controller(store),
		"logins":         login.Expiry(store),
		"one-offs":       leases.Run,
		"cron":           jobs.Run,
		"stacks":         c.withHostNetworks(stacks.Run),
		"releases":       c.withHostNetworks(releases.Run),
		"clones":         c.withHostNetworks(clone.Controller{Store: store, Volumes: operations.Planner}.Run),
		"rehearsals":     c.withHostNetworks(rehearsals.Run),
		"hook-logs":      releases.CollectLogs,
		"volumes":        volumes.Reconcile,
		"volume-nodes":   volumes.Run,
		"volume-ops":     operations.Run,
		"volume-copies":  operations.RunPolicies,
		"volume-changes": operations.RunChanges,
		"failover":       failover.Run,
		"backups":        operations.RunRepositories,
		"rollouts":       promoter.Controller{Store: store, Usage: c.Usage, Log: log}.Run,
		"verdicts":       promoter.Monitor{Store: store, Usage: c.Usage, CheckRoutes: routeChecks(handlers.Nodes), Log: log}.Run,
		"autoscaler":     scaler.Run,
		"encryption":     encryption.Controller{Store: store, Paths: pathReports(handlers.Nodes), Log: log}.Run,
		"certificates":   certificate.New(certificate.Config{Store: store, Log: log}).Run,
	}}

	handlers.VolumeUsage, handlers.RefreshVolumes, handlers.VolumeOperations = volumes.Used, volumes.Refresh, operations
	l.addRegistries(store, c.ResolveTag, &handlers)
	handlers.Disks = volumes
	handlers.Autoscaling, handlers.FailureLogs, handlers.Failures = scaler.Observed, stacks.FailureLogs, l.failures
	handlers.HostNetworks, handlers.Log, handlers.Registerer = c.HostNetworks, log, metrics
	errHistory := l.addHistory(c, &handlers)
	for _, name := range []string{"autoscaler", "certificates", "failover", "git-sources", "image-updates", "notifications"} {
		if run := l.Controllers[name]; run != nil {
			l.Controllers[name] = c.exceptInTrial(run)
		}
	}
	l.API, err = api.New(handlers)
	return l, errors.Join(errHistory, err)
}

// Run runs the controllers for one term, until ctx ends.
func (l *Leader) Run(ctx context.Context) { l.Runner.Run(ctx, l.Controllers) }

func (l *Leader) failures() []controller.Failure {
	failures, _ := l.Runner.Failures()
	return failures
}

// withHostNetworks starts a controller that creates networks once this manager knows which
// subnets to avoid. It may have to continue an operation that another leader accepted.
func (c Config) withHostNetworks(run controller.Controller) controller.Controller {
	return func(ctx context.Context) error {
		c.Store.View().NoteHostNetworks(c.HostNetworks(ctx))
		return run(ctx)
	}
}

// exceptInTrial keeps a controller that acts on the outside, such as by fencing a host, from running in a trial rebuild.
func (c Config) exceptInTrial(run controller.Controller) controller.Controller {
	return func(ctx context.Context) error {
		if !c.Store.View().IsTrialRebuild() {
			return run(ctx)
		}
		<-ctx.Done()
		return ctx.Err()
	}
}
