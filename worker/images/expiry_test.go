package images

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/worker/engine"
)

const testExpiry = 72 * time.Hour

// steps is a store in which the image "built" has two unnamed parents, above the user's.
type steps struct{ store }

func (s steps) Images(ctx context.Context) ([]engine.ListedImage, error) {
	list, err := s.store.Images(ctx)
	for i, img := range list {
		list[i].ParentID = map[string]string{"built": "step2", "step2": "step1", "step1": "own"}[img.ID]
	}
	return list, err
}

func TestExpiry(t *testing.T) {
	const all = "a b built own step1 step2"
	for name, tc := range map[string]struct {
		keptBefore, kept, adoptedAgain string
		failure                        error
		after                          time.Duration
		want                           string
	}{
		"too early":           {after: testExpiry - time.Minute, want: all},
		"expired":             {after: testExpiry, want: "own"},
		"used again":          {after: testExpiry, kept: "a", want: "a own"},
		"used until recently": {after: testExpiry, keptBefore: "b", want: "b own"},
		"a step of a build":   {after: testExpiry, kept: "step1", want: "own step1"},
		"built again":         {after: testExpiry, adoptedAgain: "built", want: "built own step1 step2"},
		"no leader":           {after: testExpiry, failure: errdefs.ErrUnavailable, want: all},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, s := pulled(t)
			maps.Copy(s, store{"built": {"shop-web:latest"}, "step1": nil, "step2": nil})
			c.cfg.Engine = steps{s}
			c.cfg.Expiry = testExpiry
			leaderKeeps := func(kept string, failure error) {
				c.cfg.Unused = func(context.Context, []assignment.Image) ([]string, error) {
					return slices.DeleteFunc(strings.Fields(all), func(id string) bool { return id == kept }), failure
				}
			}
			if err := c.Adopt(t.Context(), "built", "shop-web", nil); err != nil {
				t.Fatal(err)
			}
			leaderKeeps(tc.keptBefore, nil)
			_ = c.expire(t.Context())
			_ = backoff.Pause(t.Context(), tc.after)
			c = New(c.cfg)
			_ = c.Adopt(t.Context(), tc.adoptedAgain, "shop-web", nil)
			leaderKeeps(tc.kept, tc.failure)
			_ = c.expire(t.Context())
			if got := strings.Join(slices.Sorted(maps.Keys(s)), " "); got != tc.want {
				t.Errorf("%s: left %q, want %q", name, got, tc.want)
			}
		})
	}
}

func TestUploadIsKeptOnAFullDiskAndKnownOnlyToItsStack(t *testing.T) {
	c, s := pulled(t)
	s["uploaded"] = nil
	if err := c.Adopt(t.Context(), "uploaded", "web:1", &Upload{Stack: "shop", ClientID: "theirs", Layers: []string{"layer"}}); err != nil {
		t.Fatal(err)
	}
	c = New(c.cfg)
	c.cfg.Spare = func() int64 { return -1 }
	c.cfg.Unused = func(context.Context, []assignment.Image) ([]string, error) { return []string{"uploaded"}, nil }
	err := c.collect(t.Context(), 0)
	if inventory, _ := c.Inventory(t.Context()); err != nil || !slices.Contains(inventory.Permanent, "uploaded") {
		t.Errorf("inventory %v, %v", inventory, err)
	}
	for stack, want := range map[string]bool{"shop": true, "bank": false} {
		ids, layers := c.UploadsOf(func(name string) bool { return name == stack })
		if isFound := c.Uploaded(stack, "theirs") == "uploaded"; isFound != want || ids["uploaded"] != want || layers["layer"] != want {
			t.Errorf("stack %s: found %t, images %v, layers %v", stack, isFound, ids, layers)
		}
	}
}
