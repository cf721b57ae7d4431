package images

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/backoff"
	"shoal/internal/docker/imagearchive"
)

// slowCache counts the exports, each of which takes a minute.
func slowCache(t *testing.T) (*ExportCache, *atomic.Int32) {
	const manifest = `[{"Layers":[]}]`
	var saves atomic.Int32
	return NewExportCache(func(ctx context.Context, _ string) (*imagearchive.Archive, error) {
		saves.Add(1)
		var archive bytes.Buffer
		out := tar.NewWriter(&archive)
		headerErr := out.WriteHeader(&tar.Header{Name: "manifest.json", Size: int64(len(manifest))})
		_, err := io.WriteString(out, manifest)
		if err := errors.Join(headerErr, err, out.Close(), backoff.Pause(ctx, time.Minute)); err != nil {
			return nil, err
		}
		return imagearchive.Spool(t.TempDir(), &archive)
	}), &saves
}

// receive reads more slowly than an unused export is kept.
func receive(ctx context.Context, c *ExportCache) error {
	archive, release, err := c.Open(ctx, "image", 0)
	if err != nil {
		return err
	}
	defer release()
	pauseErr := backoff.Pause(ctx, 2*keepFor)
	_, err = tar.NewReader(archive).Next()
	return errors.Join(pauseErr, err)
}

func TestReceiversShareOneExport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, saves := slowCache(t)
		var receivers sync.WaitGroup
		for range 3 {
			receivers.Go(func() {
				if err := receive(t.Context(), c); err != nil {
					t.Error(err)
				}
			})
		}
		receivers.Wait()
		for _, step := range []struct {
			after time.Duration
			want  int32
		}{{keepFor / 2, 1}, {2 * keepFor, 2}} {
			if err := errors.Join(backoff.Pause(t.Context(), step.after), receive(t.Context(), c)); err != nil || saves.Load() != step.want {
				t.Errorf("%s later: %d exports, want %d; %v", step.after, saves.Load(), step.want, err)
			}
		}
	})
}

func TestReceiverThatLeavesDoesNotFailTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, saves := slowCache(t)
		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var first sync.WaitGroup
		defer first.Wait()
		first.Go(func() { _ = receive(impatient, c) })
		synctest.Wait()
		if err := receive(t.Context(), c); err != nil || saves.Load() != 2 {
			t.Errorf("%d exports: %v", saves.Load(), err)
		}
	})
}
