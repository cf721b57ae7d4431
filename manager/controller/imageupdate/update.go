package imageupdate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/internal/docker/pin"
	"shoal/internal/id"
	"shoal/internal/text/plain"
	"shoal/manager/controller"
	"shoal/manager/controller/gitsource"
	"shoal/manager/controller/rehearsal"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/deploy"
	"shoal/manager/remote/resolver"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// retryEvery gives an update several attempts within its window, as when a node has no room for a snapshot.
const retryEvery = window / 4

// ResolveFunc asks a registry about an image.
type ResolveFunc func(context.Context, resolver.Query) imagespec.Resolution

// Config configures an Updater. All fields are required.
type Config struct {
	Store   controller.Store
	Resolve ResolveFunc
	Volumes func(v *state.View, seed string, now time.Time) *operation.Planner
}

// Updater checks tags and deploys them.
type Updater struct {
	cfg Config

	mu      sync.Mutex
	answers map[request]answer
}

// New returns an Updater.
func New(cfg Config) *Updater { return &Updater{cfg: cfg, answers: map[request]answer{}} }

// Run is a controller.
func (u *Updater) Run(ctx context.Context) error {
	return controller.Loop(ctx, u.cfg.Store, controller.Every(time.Second), func(ctx context.Context) (due time.Time, _ error) {
		v := u.cfg.Store.View()
		targets := followedTargets(v)
		answers := u.check(ctx, v, targets, func(a answer) bool { return !time.Now().Before(a.dueAt) })
		if err := u.record(ctx, answers); err != nil {
			return due, err
		}
		for _, t := range targets {
			at, err := u.advance(ctx, t.key(), answers[t.key()].at)
			if err != nil {
				return due, err
			}
			due = controller.Earlier(controller.Earlier(due, at), answers[t.key()].dueAt)
		}
		return due, nil
	})
}

func (u *Updater) record(ctx context.Context, answers map[string]answer) error {
	now := time.Now().UTC()
	if len(planRecords(u.cfg.Store.View(), answers, now)) == 0 {
		return nil
	}
	return u.cfg.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return planRecords(v, answers, now), nil })
}

// outdatedTarget returns nil unless the services of a followed tag run another digest than the newest.
func outdatedTarget(v *state.View, key string) (*target, *state.FollowedTag) {
	record := v.FollowedTag(key)
	if record == nil {
		return nil, nil
	}
	if t := targetOf(v, record); t != nil && len(t.outdated(record.Newest)) > 0 {
		return t, record
	}
	return nil, nil
}

// advance takes the next step of an update, and returns when to look again without a change.
func (u *Updater) advance(ctx context.Context, key string, checkedAt time.Time) (time.Time, error) {
	v := u.cfg.Store.View()
	t, record := outdatedTarget(v, key)
	if t == nil {
		return time.Time{}, nil
	}
	d := t.decide(v, record, time.Now())
	retryAt := record.UpdatedAt.Add(retryEvery)
	switch {
	case d.waitsFor != "":
		return d.at, nil
	case record.UpdateFailure.Error != "" && time.Now().Before(retryAt):
		return retryAt, nil
	}
	found, errInspect := u.inspect(ctx, t.request(v), record)
	return time.Time{}, u.cfg.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		t, current := outdatedTarget(v, key)
		if t == nil || current.Version != record.Version || t.predates(v, record.Newest, checkedAt) {
			return nil, nil
		}
		s := step{view: v, target: t, record: *current, found: found, volumes: u.cfg.Volumes, now: time.Now().UTC()}
		return s.plan(errInspect), nil
	})
}

func (u *Updater) inspect(ctx context.Context, r request, record *state.FollowedTag) (registry.DistributionInspect, error) {
	if record.IsBase { // the builder checks its platform
		return registry.DistributionInspect{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	found := u.cfg.Resolve(ctx, resolver.Query{Image: r.image + "@" + record.Newest, Auth: r.auth, IsPeriodic: true})
	if found.Failure != nil {
		return registry.DistributionInspect{}, found.Failure
	}
	return found.DistributionInspect, nil
}

// step starts the deploy of an update.
type step struct {
	view    *state.View
	target  *target
	record  state.FollowedTag // a copy
	found   registry.DistributionInspect
	volumes func(v *state.View, seed string, now time.Time) *operation.Planner
	now     time.Time
}

// plan always writes the record, whose time then delays the next attempt after a failure.
func (s *step) plan(errInspect error) []state.Change {
	if s.target.decide(s.view, &s.record, s.now).waitsFor != "" {
		return []state.Change{state.Put(&s.record)}
	}
	var changes []state.Change
	err := errInspect
	if err == nil {
		changes, err = s.next()
	}
	if err != nil {
		s.record.UpdateFailure = failureOf(plain.Line(err.Error(), maxErrorBytes), s.record.UpdateFailure, s.now)
		changes = nil
	}
	return append(changes, state.Put(&s.record))
}

func (s *step) next() ([]state.Change, error) {
	writes := func(service *state.Service) bool { return len(binding.WrittenBy(s.view, &service.Spec)) > 0 }
	if !s.view.HasLevel(safeguard.Level) && slices.ContainsFunc(s.target.outdated(s.record.Newest), writes) {
		return nil, errors.New(`its volumes would get no snapshot: upgrade all managers, then run "shoal cluster finalize"`)
	}
	changes, err := s.deploy()
	if err != nil {
		return nil, err
	}
	if err := s.volumes(s.view, id.New(), s.now).CheckChanges(changes); err != nil {
		return nil, err
	}
	s.record.Tried = s.record.Newest
	s.record.TriedAt = s.now
	s.record.UpdateFailure = state.TagFailure{}
	return changes, nil
}

func (s *step) deploy() ([]state.Change, error) {
	t := s.target
	if t.isBase {
		return gitsource.PlanBaseUpdate(s.view, t.stack, t.image)
	}
	outdated := t.outdated(s.record.Newest)
	var errs []error
	request := deploy.TaskChange(s.view, t.stack, func(name string, task *swarm.TaskSpec) {
		if service := s.view.ServiceByName(name); slices.Contains(outdated, service) {
			errs = append(errs, s.setImage(service, task))
		}
	})
	request.Message = "new image under the tag " + t.image
	p, err := deploy.PlanDeploy(s.view, t.stack, request, nil, s.now, id.New)
	if err := errors.Join(append(errs, err)...); err != nil {
		return nil, err
	}
	if rehearsal.IsDue(s.view, request, p, true) {
		_, changes, err := rehearsal.PlanStart(s.view, rehearsal.Request{Stack: t.stack, Author: stackspec.Automatic, Deploy: request}, s.now)
		return changes, err
	}
	p.Attribute(stackspec.Automatic, request.Message)
	return p.Changes, nil
}

// setImage refuses an image that would move tasks away from their nodes, and from their volumes.
func (s *step) setImage(service *state.Service, task *swarm.TaskSpec) error {
	container := *task.ContainerSpec
	container.Image = s.target.image + "@" + s.record.Newest
	task.ContainerSpec = &container
	if err := pin.Image(task, func(string) (registry.DistributionInspect, error) { return s.found, nil }); err != nil {
		return err
	}
	if n := resolver.UnsupportedNode(s.view, service, pin.Platforms(s.found)); n != nil {
		return fmt.Errorf("the new image does not exist for the platform of node %s", n.Description.Hostname)
	}
	return nil
}
