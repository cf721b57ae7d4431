package limit

import (
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"pgregory.net/rapid"
)

func mustAddrPort(s string) netip.AddrPort { return netip.MustParseAddrPort(s) }

func TestWhoAsksOneAfterTheOtherIsNeverRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := NewCallers(nil), time.Now()
		for range 1000 {
			done, err := c.Admit(t.Context(), Request{Caller: "client alice", Writes: true, Body: true})
			if err != nil {
				t.Fatal(err)
			}
			done()
		}
		want := time.Duration(1000-WritesBurst) * time.Second / Writes
		if took := time.Since(began).Round(time.Second); took != want {
			t.Errorf("1000 changes took %v, want %v", took, want)
		}
	})
}

func TestFloodsAreRefusedAndHurtNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewCallers(nil)
		var in, out atomic.Int32
		var all sync.WaitGroup
		for range 1000 {
			all.Go(func() {
				done, err := c.Admit(t.Context(), Request{Caller: "client mallory"})
				switch {
				case err == nil:
					in.Add(1)
					done()
				case errdefs.IsResourceExhausted(err) && strings.Contains(err.Error(), "client mallory exceeded the limit of 50 requests per second: retry after one second"):
					out.Add(1)
				default:
					t.Error(err)
				}
			})
		}
		began := time.Now()
		if _, err := c.Admit(t.Context(), Request{Caller: "client alice"}); err != nil || time.Since(began) != 0 {
			t.Errorf("another caller waited %v: %v", time.Since(began), err)
		}
		all.Wait()
		if want := int32(RequestsBurst + Requests*Patience/time.Second); in.Load() != want || out.Load() != 1000-want {
			t.Errorf("%d requests were answered and %d refused, want %d answered", in.Load(), out.Load(), want)
		}
		time.Sleep(time.Minute) // in the bubble: no time passes
		if _, err := c.Admit(t.Context(), Request{Caller: "client bob"}); err != nil || len(c.by) != 2 {
			t.Errorf("%d callers are remembered, %v; want alice, who has not ended, and bob", len(c.by), err)
		}
	})
}

func TestBodiesOfOneCallerAreFewAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewCallers(nil)
		var ends []func()
		for range Bodies {
			done, err := c.Admit(t.Context(), Request{Caller: "a", Body: true})
			if err != nil {
				t.Fatal(err)
			}
			ends = append(ends, done)
		}
		if _, err := c.Admit(t.Context(), Request{Caller: "a", Body: true}); !errdefs.IsResourceExhausted(err) {
			t.Errorf("one body too many: %v", err)
		}
		time.AfterFunc(time.Second, ends[0])
		if _, err := c.Admit(t.Context(), Request{Caller: "a", Body: true}); err != nil {
			t.Errorf("a place that became free: %v", err)
		}
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := c.Admit(gone, Request{Caller: "a", Body: true}); !errors.Is(err, context.Canceled) {
			t.Errorf("a client that has gone: %v", err)
		}
	})
}

func TestJSONIsBounded(t *testing.T) {
	for _, c := range []struct{ name, document, want string }{
		{"as deep as allowed", strings.Repeat("[", JSONDepth) + strings.Repeat("]", JSONDepth), ""},
		{"too deep", strings.Repeat(`{"a":`, 100_000), "more than 64 levels deep at byte 320"},
		{"brackets in strings", `"` + strings.Repeat(`[{\"`, 1000) + `"`, ""},
		{"many values", "[" + strings.Repeat("0,", JSONValues) + "0]", "more than 500000 values"},
		{"nothing", "", ""},
	} {
		err := JSON([]byte(c.document))
		if (err != nil) != (c.want != "") || err != nil && (!errdefs.IsInvalidArgument(err) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}

// What the encoder makes is taken exactly if it is no deeper than allowed,
// whatever is in its strings.
func TestJSONCountsLevelsAsTheEncoderDoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		depth := rapid.IntRange(0, 2*JSONDepth).Draw(t, "depth")
		var v any = rapid.String().Draw(t, "text")
		for range depth {
			if rapid.Bool().Draw(t, "object") {
				v = map[string]any{"k" + rapid.String().Draw(t, "key"): v, "x": 1}
			} else {
				v = []any{0, v}
			}
		}
		document, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		if err := JSON(document); (err == nil) != (depth <= JSONDepth) {
			t.Errorf("%d levels: %v", depth, err)
		}
	})
}
