package images

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
	"shoal/worker/engine"
)

// store maps the IDs of images to their tags.
type store map[string][]string

func (s store) Image(_ context.Context, ref string) (engine.Image, error) {
	for id, tags := range s {
		if id == ref || slices.Contains(tags, ref) {
			return engine.Image{ID: id}, nil
		}
	}
	return engine.Image{}, errdefs.ErrNotFound
}

func (s store) Images(context.Context) (list []engine.ListedImage, _ error) {
	for id, tags := range s {
		list = append(list, engine.ListedImage{ID: id, Tags: tags})
	}
	return list, nil
}

func (s store) RemoveUnusedImage(_ context.Context, img engine.ListedImage) error {
	delete(s, img.ID)
	return nil
}

func (s store) Tag(_ context.Context, id, ref string) error {
	if !slices.Contains(s[id], ref) {
		s[id] = append(s[id], ref)
	}
	return nil
}

func (store) BuildCache(context.Context) ([]engine.CacheRecord, error) { return nil, nil }
func (store) PruneBuildCache(context.Context, []string) error          { return nil }

// pulled returns a restarted collector that has pulled a, b and an image that the user already had.
func pulled(t *testing.T) (*Collector, store) {
	t.Helper()
	s := store{"own": {"own:1"}}
	c := New(Config{Engine: s, File: filepath.Join(t.TempDir(), "images.json"), Log: slog.New(slog.DiscardHandler)})
	for _, id := range []string{"own", "a", "b"} {
		if err := c.Pull(t.Context(), id+":1", func() error { s[id] = []string{id + ":1"}; return nil }); err != nil {
			t.Fatal(err)
		}
	}
	return New(c.cfg), s
}

func TestCollect(t *testing.T) {
	for name, tc := range map[string]struct {
		room               int // for so many images
		tagged, kept, used string
		failure            error
		want               string
	}{
		"all that were pulled": {want: "own"},
		"enough space":         {room: 3, want: "a b own"},
		"oldest first":         {room: 2, want: "b own"},
		"tagged by the user":   {tagged: "a", want: "a own"},
		"kept by the leader":   {kept: "b", want: "b own"},
		"needed meanwhile":     {used: "a:1", want: "a own"},
		"no leader":            {failure: errdefs.ErrUnavailable, want: "a b own"},
	} {
		c, s := pulled(t)
		if tc.tagged != "" {
			s[tc.tagged] = append(s[tc.tagged], "mine:1")
		}
		c.cfg.Spare = func() int64 { return int64(tc.room - len(s)) }
		c.cfg.Unused = func(ctx context.Context, _ []assignment.Image) ([]string, error) {
			_, _ = c.Use(ctx, tc.used)
			return slices.DeleteFunc([]string{"own", "a", "b"}, func(id string) bool { return id == tc.kept }), tc.failure
		}
		err := c.collect(t.Context(), 0)
		if got := strings.Join(slices.Sorted(maps.Keys(s)), " "); got != tc.want || !errors.Is(err, tc.failure) {
			t.Errorf("%s: left %q, want %q; error: %v", name, got, tc.want, err)
		}
	}
}

func TestCopyIsNeverPermanent(t *testing.T) {
	c, s := pulled(t)
	during := assignment.ImageInventory{}
	copyErr := c.Copy(t.Context(), "built", func() (err error) {
		s["built"] = nil
		during, err = c.Inventory(t.Context())
		return err
	})
	after, err := c.Inventory(t.Context())
	if err != nil || copyErr != nil || slices.Contains(during.Permanent, "built") || !slices.Equal(after.Permanent, []string{"own"}) {
		t.Errorf("during: %v, %v; after: %v, %v", during, copyErr, after, err)
	}
}
