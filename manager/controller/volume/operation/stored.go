package operation

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// maxOpenTime limits the opening or initialization of a repository.
const maxOpenTime = 50 * time.Second

func findRepository(v *state.View, name string) (*state.BackupRepository, error) {
	if r := v.BackupRepository(name); r != nil {
		return r, nil
	}
	return nil, fmt.Errorf(`%w; see "shoal volume repository ls"`, apierr.NotFound("repository", name))
}

// resolve fills in a reference to a stored repository.
func resolve(v *state.View, r volumespec.Repository) (volumespec.Repository, error) {
	if r.Name == "" {
		return r, nil
	}
	if r != (volumespec.Repository{Name: r.Name, Init: r.Init}) {
		return r, apierr.Invalid("repository %s has its own URL and secrets: give either its name, or a URL with secrets", r.Name)
	}
	stored, err := findRepository(v, r.Name)
	if err != nil {
		return r, err
	}
	out := stored.Spec.Repository
	out.Init = r.Init
	return out, nil
}

// storedAt returns the stored repository with a URL, or nil.
func storedAt(v *state.View, url string) *state.BackupRepository {
	for r := range v.BackupRepositories() {
		if repositoryKey(r.Spec.URL) == repositoryKey(url) {
			return r
		}
	}
	return nil
}

// operationsAt returns the unfinished operations on the repository with a URL.
func operationsAt(v *state.View, url string) []*state.VolumeOperation {
	return slices.DeleteFunc(slices.Collect(v.ActiveVolumeOperations()), func(op *state.VolumeOperation) bool {
		return op.Done || op.Repository == nil || repositoryKey(op.Repository.URL) != repositoryKey(url)
	})
}

// PutRepository plans to update the named repository, or to create one if name is "".
func (pl *Planner) PutRepository(name string, spec volumespec.StoredRepository) error {
	spec.Name = cmp.Or(spec.Name, name)
	spec.Init = false
	spec.AllowLocal = false
	var next state.BackupRepository
	switch old, err := findRepository(pl.v, cmp.Or(name, spec.Name)); {
	case name == "" && old != nil:
		return apierr.Conflict(`repository %s already exists; change it with "shoal volume repository update"`, spec.Name)
	case name == "":
	case err != nil:
		return err
	case spec.Name != name:
		return apierr.Invalid("repository %s cannot be renamed", name)
	default:
		next = *old
	}
	if err := checkStored(pl.v, spec); err != nil {
		return err
	}
	next.Spec = spec
	pl.put(&next)
	return nil
}

func checkStored(v *state.View, spec volumespec.StoredRepository) error {
	_, err := credentials(v, spec.Repository)
	if err := cmp.Or(validate.VolumeName("repository name", spec.Name), err); err != nil {
		return err
	}
	if other := storedAt(v, spec.URL); other != nil && other.Spec.Name != spec.Name {
		return apierr.Conflict("repository %s already has this URL; use that one", other.Spec.Name)
	}
	for _, name := range []string{spec.PasswordSecret, spec.CredentialsSecret} {
		if s := v.SecretByName(name); s != nil && s.Spec.Labels[stackspec.Label] != "" {
			return apierr.Invalid(`secret %s belongs to a stack, whose deployers could read all backups; use "shoal secret create"`, name)
		}
	}
	if spec.Cluster == nil {
		return nil
	}
	return validate.BackupSchedule(*spec.Cluster)
}

// OpenRepository checks the arguments of PutRepository, and has a node open or initialize the
// repository. A change of only the schedule works while the repository is unreachable.
func (c *Controller) OpenRepository(ctx context.Context, pl *Planner, name string, spec volumespec.StoredRepository) error {
	if err := pl.PutRepository(name, spec); err != nil {
		return err
	}
	old := pl.v.BackupRepository(name)
	if old != nil && old.Spec.Repository == spec.Repository {
		return nil
	}
	repository, err := credentials(pl.v, spec.Repository)
	if err != nil {
		return err
	}
	if mustNotBeLocal(pl.v, spec.URL, spec.Init, spec.AllowLocal) {
		// A node that fails here is no reason to refuse: one is enough to open the repository.
		if err := checkNotLocal(c.probeNodes(ctx, repository), spec.URL); err != nil {
			return err
		}
	}
	return c.open(ctx, repository, spec.Init, old != nil || hadBackups(pl.v, spec.URL))
}

// open has one node open a repository. Unless startOver is set, it initializes only one that is not expected to exist.
func (c *Controller) open(ctx context.Context, repository volumerpc.Repository, startOver, isExpected bool) error {
	wanted := []slot{{repository: repositoryKey(repository.URL)}}
	if err := c.slots.acquire(ctx, wanted); err != nil {
		return err
	}
	defer c.slots.release(wanted)
	// An initialization that a client's Ctrl-C ends leaves a key without a repository, which restic refuses to complete.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), maxOpenTime)
	defer cancel()
	err := c.onAnyNode(ctx, path.IsAbs(repository.URL), func(ctx context.Context, a volumerpc.Archiver) error {
		if isExpected && !startOver { // a mistyped URL must not start an empty repository
			if _, err := a.Catalog(ctx, repository); err != nil {
				return err
			}
		}
		return a.OpenRepository(ctx, volumerpc.OpenRequest{Repository: repository, Init: startOver})
	})
	switch {
	case errdefs.IsNotFound(err) || errdefs.IsDataLoss(err):
		return apierr.Invalid("%v; check the URL, or add --init to start a new repository", err)
	case err != nil:
		return apierr.Invalid("cannot open the repository: %v", err)
	}
	return nil
}

// PlanRepositoryRemoval removes a repository that no claim uses, and stops its scheduled operations.
func PlanRepositoryRemoval(v *state.View, name string) ([]state.Change, error) {
	r, err := findRepository(v, name)
	if err != nil {
		return nil, err
	}
	if claims := query.ClaimsBackedUpTo(v, name); len(claims) > 0 {
		return nil, apierr.Conflict(`repository %s is in use by %s; change that with "shoal volume update --backup-to '' %s"`,
			name, strings.Join(claims, ", "), claims[0])
	}
	changes := []state.Change{state.Delete(state.KindBackupRepository, r.Key())}
	for _, known := range knownAt(v, r.Spec.URL) {
		if !known.Backup.Check.Failed() { // which a restore from the same URL must still know
			changes = append(changes, state.Delete(state.KindKnownBackup, known.Key()))
		}
	}
	for _, op := range clusterOperations(v, name) {
		if op.Background {
			changes = append(changes, state.Delete(state.KindVolumeOperation, op.ID))
		}
	}
	return changes, nil
}

type archiverCall func(context.Context, volumerpc.Archiver) error

// onAnyNode calls one node that has restic, and prefers managers. It skips those that are too
// old and, with search, those that do not have what the call needs.
func (c *Controller) onAnyNode(ctx context.Context, search bool, call archiverCall) error {
	pl := &Planner{v: c.config.Store.View()}
	nodes := slices.SortedStableFunc(pl.v.Nodes(), func(a, b *state.Node) int { return cmp.Compare(a.Spec.Role, b.Spec.Role) })
	failure := apierr.Unavailable("no ready node has restic and this version of shoal; install restic on the nodes")
	for _, n := range nodes {
		if pl.checkAgent(n, volumerpc.Restic) != nil {
			continue
		}
		err := c.callArchiver(ctx, n.ID, call)
		if search && errdefs.IsNotFound(err) {
			failure = err
		} else if !errdefs.IsNotImplemented(err) {
			return err
		}
	}
	return failure
}

func (c *Controller) callArchiver(ctx context.Context, nodeID string, call archiverCall) error {
	archiver, ok := c.config.Agent(nodeID).(volumerpc.Archiver)
	if !ok {
		return errdefs.ErrNotImplemented
	}
	return c.onNode(nodeID, c.whileUp(ctx, nodeID, func(ctx context.Context) error { return call(ctx, archiver) }))
}

// whileUp interrupts a call when its node goes down.
func (c *Controller) whileUp(ctx context.Context, nodeID string, call func(context.Context) error) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	wg.Go(func() {
		c.await(ctx, time.Time{}, func(v *state.View) bool { return down(v, nodeID) })
		cancel(apierr.Unavailable("it is down"))
	})
	err := call(ctx)
	return cmp.Or(context.Cause(ctx), err)
}
