package volume

import (
	"context"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

// StartGeneration implements volumerpc.Archiver.
func (*Agent) StartGeneration(ctx context.Context, r volumerpc.GenerationRequest) error {
	return StartGeneration(ctx, r)
}

// StartGeneration is Agent.StartGeneration for a host that is in no cluster.
func StartGeneration(ctx context.Context, r volumerpc.GenerationRequest) error {
	repo := newRepository(ctx, r.Repository)
	if err := repo.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, retryTime, apierr.Precondition("%s accepted no write within %s", repo.redact(repo.URL), retryTime))
	defer cancel()
	err := repo.storeGeneration(ctx, r.Generation)
	if errdefs.IsUnavailable(err) && repo.unlock(ctx) == nil { // the lost host may have been pruning
		err = repo.storeGeneration(ctx, r.Generation)
	}
	return err
}

// storeGeneration gives each record its own host, so that the policies of restic forget keep them all.
func (r repository) storeGeneration(ctx context.Context, g volumerpc.Generation) error {
	record := g.Record()
	tags := []string{
		"shoal", "volume=" + record.Volume, "cluster=" + record.Cluster, "data=" + record.DataID,
		"taken=" + record.TakenAt.UTC().Format(time.RFC3339Nano),
	}
	c, err := r.command(ctx, nil, "backup", "--stdin", "--stdin-filename", archiveFile,
		"--host", "shoal-generation:"+record.Cluster, "--tag", strings.Join(tags, ","))
	if err != nil {
		return err
	}
	c.Stdin = strings.NewReader(record.Cluster) // restic refuses empty input
	return r.classify(c.run())
}
