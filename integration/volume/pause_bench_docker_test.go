//go:build docker

package volume

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/internal/backoff"
)

// recentWrite is longer than the time for which the final pass distrusts a file's ctime.
const recentWrite = 32 * time.Second

// BenchmarkFinalPass compares the pause of a snapshot and the downtime of a move for 2 GiB
// and for 64 MiB, of which 1 MiB has just changed.
func BenchmarkFinalPass(b *testing.B) {
	s := harness.FormSite(b, 2, 1)
	api := harness.Client(b, s.Host(1))
	written := map[string]time.Time{}
	for name, files := range map[string]string{"small": "4", "large": "128"} {
		s.CreateService(b, name, "--mount src="+name+",dst=/data")
		s.Converged(b, s.Host(1), name, 1)
		runInVolume(b, s, name, "for i in $(seq "+files+"); do head -c 16M /dev/urandom >block-$i; done; sync -f .")
		written[name] = time.Now()
	}
	compare := func(b *testing.B) {
		pauses := harness.Figures{}
		way := func(name string) harness.Way {
			return harness.Way{Name: name, Measure: func(string) float64 {
				harness.Hold(b, recentWrite-time.Since(written[name]))
				runInVolume(b, s, name, "head -c 1M /dev/urandom >changed")
				snapshot := succeeds(b, api)(api.CreateSnapshot(b.Context(), name, volumespec.CreateSnapshot{Name: "bench"}))
				pauses[name] = append(pauses[name], harness.Milliseconds(snapshot.Downtime))
				harness.Must(b, api.RemoveSnapshot(b.Context(), name, "bench"))
				move := succeeds(b, api)(api.MoveVolume(b.Context(), name, volumespec.Move{}))
				written[name] = time.Now()
				emptyTrash(b, s)
				return harness.Milliseconds(move.Downtime)
			}}
		}
		downtimes := harness.Interleave(b, 0, way("large"), way("small"))
		pauses.Report(b, 1, "ms-pause")
		downtimes.Report(b, 1, "ms-downtime")
		b.ReportMetric(pauses.Ratio("large", "small"), "ratio-pause")
		b.ReportMetric(downtimes.Ratio("large", "small"), "ratio-downtime")
	}
	b.Run("cached", compare)
	b.Run("cold", func(b *testing.B) {
		var evicting sync.WaitGroup
		evicting.Go(func() {
			if evictBlocks(b.Context(), s.Dir()) == 0 {
				b.Error("found no file to evict from the page cache")
			}
		})
		b.Cleanup(evicting.Wait)
		compare(b)
	})
}

func runInVolume(b *testing.B, s *harness.Site, volume, script string) {
	b.Helper()
	v, err := harness.Client(b, s.Host(1)).InspectVolume(b.Context(), volume)
	harness.Must(b, err)
	h := s.ByName(v.Node)
	info, err := s.Engines[h].VolumeInspect(b.Context(), volume)
	harness.Must(b, err)
	harness.OnHost(b, h, "cd %s && %s", info.Mountpoint, script)
}

// evictBlocks keeps the data files below dir out of the page cache until ctx ends, as
// if the volume were larger than the memory. It returns the number of evictions.
func evictBlocks(ctx context.Context, dir string) (count int) {
	evict := func(path string, _ fs.DirEntry, _ error) error {
		if !strings.HasPrefix(filepath.Base(path), "block-") {
			return nil
		}
		file, err := os.Open(path)
		if err == nil && unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED) == nil {
			count++
		}
		file.Close()
		return nil // files come and go
	}
	for backoff.Pause(ctx, 500*time.Millisecond) == nil {
		filepath.WalkDir(dir, evict)
	}
	return count
}
