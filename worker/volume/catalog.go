package volume

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/volumerpc"
)

var _ volumerpc.Archiver = (*Agent)(nil)

// checkTime is how long a repository may take to respond while a user waits for it to be checked.
const checkTime = 15 * time.Second

func originTags(o volumerpc.Origin) []string {
	tags := []string{"cluster=" + o.Cluster, "series=" + o.Series}
	return slices.DeleteFunc(tags, func(tag string) bool { return strings.HasSuffix(tag, "=") })
}

// OpenRepository implements volumerpc.Archiver.
func (a *Agent) OpenRepository(ctx context.Context, r volumerpc.OpenRequest) error {
	repo := newRepository(ctx, r.Repository)
	_, err := repo.probe(ctx)
	if errdefs.IsNotFound(err) {
		_, err = a.prepareRepository(ctx, repo, r.Init)
	}
	return err
}

// Catalog implements volumerpc.Archiver.
func (*Agent) Catalog(ctx context.Context, r volumerpc.Repository) (volumerpc.Catalog, error) {
	return ReadCatalog(ctx, r)
}

// ReadCatalog is Agent.Catalog for a host that is in no cluster.
func ReadCatalog(ctx context.Context, r volumerpc.Repository) (c volumerpc.Catalog, _ error) {
	list, err := newRepository(ctx, r).list(ctx)
	for _, s := range list {
		e := volumerpc.Entry{Backup: s.backup(), Series: s.tag("series"), Image: s.tag("image")}
		for _, tag := range s.Tags {
			if image, ok := strings.CutPrefix(tag, "needs="); ok {
				e.Needs = append(e.Needs, image)
			}
		}
		c.Entries = append(c.Entries, e)
	}
	slices.SortStableFunc(c.Entries, func(a, b volumerpc.Entry) int { return a.TakenAt.Compare(b.TakenAt) })
	return c, err
}

// Forget implements volumerpc.Archiver.
func (*Agent) Forget(ctx context.Context, r volumerpc.ForgetRequest) error {
	repo := newRepository(ctx, r.Repository)
	if err := repo.unlock(ctx); err != nil {
		return err
	}
	var runs [][]string
	if len(r.BackupIDs) > 0 {
		runs = append(runs, append([]string{"forget", "--"}, r.BackupIDs...))
	}
	if r.Prune && r.Full {
		runs = append(runs, []string{"prune", "--max-repack-size", "0"})
	}
	if r.Prune {
		runs = append(runs, []string{"prune"})
	}
	for _, args := range runs {
		if err := repo.run(ctx, nil, args...); err != nil {
			return err
		}
	}
	return nil
}

// unlock removes the locks of dead processes on this host, and all that are 30 minutes old.
// A younger lock of a node that is down stays, because that node may still be writing.
func (r repository) unlock(ctx context.Context) error {
	if err := r.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, openTime)
	defer cancel()
	_, err := r.runImpatiently(ctx, nil, "unlock")
	return err
}
