package images

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/worker/engine"
)

// disk is an engine on which each image and each cache record takes one byte.
type disk struct {
	store
	details map[string]engine.ListedImage
	layers  map[string][]string
	cache   []engine.CacheRecord
	size    int
	removed []string
	// old are the images that the leader gives up after the unused ones, and it keeps the required.
	old, required []string
	asked         int
}

func (d *disk) Image(ctx context.Context, ref string) (engine.Image, error) {
	img, err := d.store.Image(ctx, ref)
	img.Layers = d.layers[img.ID]
	return img, err
}

func (d *disk) Images(context.Context) (list []engine.ListedImage, _ error) {
	for id, tags := range d.store {
		img := d.details[id]
		img.ID = id
		img.Tags = tags
		list = append(list, img)
	}
	return list, nil
}

func (d *disk) RemoveUnusedImage(ctx context.Context, img engine.ListedImage) error {
	d.removed = append(d.removed, img.ID)
	return d.store.RemoveUnusedImage(ctx, img)
}

func (d *disk) BuildCache(context.Context) ([]engine.CacheRecord, error) {
	return slices.Clone(d.cache), nil
}

func (d *disk) PruneBuildCache(_ context.Context, ids []string) error {
	d.cache = slices.DeleteFunc(d.cache, func(r engine.CacheRecord) bool {
		if !slices.Contains(ids, r.ID) {
			return false
		}
		d.removed = append(d.removed, r.ID)
		return true
	})
	return nil
}

func (d *disk) spare() int64 { return int64(d.size - len(d.store) - len(d.cache)) }

func (d *disk) unused(_ context.Context, images []assignment.Image) (ids []string, _ error) {
	d.asked++
	for _, img := range images {
		if !slices.Contains(d.old, img.ID) && !slices.Contains(d.required, img.ID) {
			ids = append(ids, img.ID)
		}
	}
	if images[0].LowSpace {
		ids = append(ids, d.old...)
	}
	return ids, nil
}

// add stores images, each built on the one before it. It names the last one, unless tag is "".
func (d *disk) add(parent, tag string, ids ...string) {
	for _, id := range ids {
		time.Sleep(time.Second)
		d.store[id] = nil
		d.details[id] = engine.ListedImage{ParentID: parent, Created: time.Now()}
		parent = id
	}
	if tag != "" {
		d.store[parent] = []string{tag}
	}
}

func (d *disk) pull(id string) {
	d.store[id] = []string{id + ":1"}
	d.details[id] = engine.ListedImage{Digests: []string{id + "@sha256:" + strings.Repeat("a", 64)}}
}

func (d *disk) addCache(id string) {
	time.Sleep(time.Second)
	d.cache = append(d.cache, engine.CacheRecord{ID: id, CreatedAt: time.Now(), LastUsedAt: time.Now(), Size: 1})
	time.Sleep(time.Second)
}

func newDisk(t *testing.T) (*Collector, *disk) {
	d := &disk{store: store{}, details: map[string]engine.ListedImage{}, size: 1000}
	return New(Config{
		Engine: d, File: filepath.Join(t.TempDir(), "images.json"), Log: slog.New(slog.DiscardHandler), Spare: d.spare, Unused: d.unused,
	}), d
}

// builtHistory has a failed build and the versions v1 to v4, of which v2 has no revision and v4 has none yet.
func builtHistory(t *testing.T) (*Collector, *disk) {
	c, d := newDisk(t)
	d.add("", "", "users-step")
	d.addCache("users-cache")
	broken := errors.New("broken")
	if err := c.Build(t.Context(), func() error {
		d.pull("base")
		d.pull("users-pull")
		d.store["users-load"] = nil
		d.add("base", "", "failed1", "failed2")
		d.addCache("cache1")
		d.addCache("cache2")
		return broken
	}); !errors.Is(err, broken) {
		t.Fatalf("a failed build returns %v", err)
	}
	for id := range strings.FieldsSeq("v1 v2 v3 v4") {
		err := c.Build(t.Context(), func() error { d.add("base", "", id+"-step", id); return nil })
		if err := errors.Join(err, c.Adopt(t.Context(), id, "web", nil)); err != nil {
			t.Fatal(err)
		}
	}
	d.old = []string{"v1"}
	d.required = []string{"v3"}
	return New(c.cfg), d
}

func TestOrderOfRemoval(t *testing.T) {
	const all = "cache1 cache2 failed2 failed1 v2 v2-step v1 v1-step"
	for name, tc := range map[string]struct {
		lacking int
		prepare func(*Collector, *disk)
		want    string
	}{
		"enough space":      {lacking: 0},
		"least used cache":  {lacking: 1, want: "cache1"},
		"unused before old": {lacking: 6, want: "cache1 cache2 failed2 failed1 v2 v2-step"},
		"all that may go":   {lacking: 100, want: all},
		"never deployed": {
			lacking: 100, prepare: func(*Collector, *disk) { time.Sleep(2 * deployTime) },
			want: "cache1 cache2 failed2 failed1 v2 v2-step v4 v4-step v1 v1-step",
		},
		"base of nothing": {
			lacking: 100, prepare: func(_ *Collector, d *disk) { time.Sleep(2 * deployTime); d.required = nil },
			want: "cache1 cache2 failed2 failed1 v2 v2-step v3 v3-step v4 v4-step v1 v1-step base",
		},
		"during a build": {
			lacking: 100, prepare: func(c *Collector, _ *disk) { c.building.Add(1) }, want: "cache1 cache2 v2 v2-step v1 v1-step",
		},
		"result not adopted yet": {
			lacking: 100, prepare: func(c *Collector, _ *disk) { _ = c.Build(t.Context(), func() error { return nil }) }, want: "cache1 cache2",
		},
		"result adopted by the build": {
			lacking: 100, want: all,
			prepare: func(c *Collector, _ *disk) {
				_ = c.Build(t.Context(), func() error { return c.Adopt(t.Context(), "v4", "web", nil) })
			},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, d := builtHistory(t)
			if tc.prepare != nil {
				tc.prepare(c, d)
			}
			d.size -= int(d.spare()) + tc.lacking
			err := c.collect(t.Context(), 0)
			if got := strings.Join(d.removed, " "); got != tc.want || err != nil {
				t.Errorf("%s: removed %q, want %q; error: %v", name, got, tc.want, err)
			}
		})
	}
}

func TestBuildMakesRoomForItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, d := newDisk(t)
		d.size = 10
		for i := range 50 {
			id := strings.Repeat("v", i+1)
			err := c.Build(t.Context(), func() error {
				if d.spare() < 4 {
					t.Fatalf("build %d begins with %d bytes", i, d.spare())
				}
				d.add("", "", id+"-step", id)
				return nil
			})
			if i%5 > 0 { // the client of the others has left
				err = errors.Join(err, c.Adopt(t.Context(), id, "web", nil))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestBaseOfBuildKitIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, d := newDisk(t)
		d.layers = map[string][]string{"base": {"a"}, "users-pull": {"a", "c"}, "built": {"a", "b"}}
		err := c.Build(t.Context(), func() error {
			d.pull("base")
			d.pull("users-pull")
			d.add("", "web:latest", "built")
			return c.Adopt(t.Context(), "built", "web", nil)
		})
		d.size = 0
		if err := errors.Join(err, c.collect(t.Context(), 0)); err != nil || !slices.Equal(d.removed, []string{"base"}) {
			t.Errorf("removed %v; error: %v", d.removed, err)
		}
	})
}

// run lets the collector work for a while.
func run(t *testing.T, c *Collector, d time.Duration) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	_ = backoff.Pause(ctx, d)
	stop()
	running.Wait()
}

func TestFullDiskIsNoticedAtOnceAndThenRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, d := builtHistory(t)
		d.size = 0
		run(t, c, checkEvery*3/2)
		if !slices.Contains(d.removed, "v1") {
			t.Errorf("removed only %v", d.removed)
		}
		run(t, c, 30*time.Minute)
		if d.asked > 30 {
			t.Errorf("the leader was asked %d times", d.asked)
		}
	})
}

func TestImagesOfAnEarlierVersionGetTags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, d := newDisk(t)
		sum := "sha256:" + strings.Repeat("a", 64)
		records := `{"built": {"names": ["shop-web:latest"], "original": true}, "pulled": {"names": ["example.com/app@` + sum + `"]},
			"copied": {"names": ["` + sum + `"], "builtID": "` + sum + `"}}`
		if err := os.WriteFile(c.cfg.File, []byte(records), 0o600); err != nil {
			t.Fatal(err)
		}
		d.add("", "", "step", "built")
		maps.Copy(d.store, store{"pulled": nil, "copied": nil, "users": nil})
		c = New(c.cfg)
		run(t, c, checkEvery*3/2)
		want := store{
			"built": {"shop-web:shoal-built"}, "pulled": {"example.com/app:shoal-pulled"}, "copied": {engine.Alias(sum)}, "step": nil, "users": nil,
		}
		if !maps.EqualFunc(d.store, want, slices.Equal) {
			t.Errorf("tags: %v", d.store)
		}
		time.Sleep(deployTime)
		d.size = 0
		if err := c.collect(t.Context(), 0); err != nil || len(d.store) != 1 {
			t.Errorf("left %v; error: %v", d.store, err)
		}
	})
}

func TestSpaceCountsSharedLayersOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, d := builtHistory(t)
		layersOf := func(_ context.Context, id string) (map[string]int64, error) {
			layers := map[string]int64{}
			for ; id != ""; id = d.details[id].ParentID {
				layers[id] = 1
			}
			return layers, nil
		}
		got, err := c.Space(t.Context(), engine.DiskUsage{BuildCache: d.cache, RunningImages: map[string]bool{"v3": true}}, layersOf)
		want := usage.Space{ImagesInUse: 3, ImagesKept: 2, ImagesReclaimable: 4, BuildCache: 4, ForeignImages: 3, ForeignBuildCache: 1}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v; error: %v", got, want, err)
		}
	})
}
