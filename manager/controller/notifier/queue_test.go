package notifier

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/api/notify"
	"shoal/internal/backoff"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func (c *cluster) setResponder(respond func(*http.Request, *notify.Message) *http.Response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.respond = respond
}

func response(status int, body string) *http.Response {
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
}

// arrived returns the problems of the messages since the last call, sorted.
func (c *cluster) arrived() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	items := strings.Split(strings.Join(c.received, ", "), ", ")
	slices.Sort(items)
	c.received = nil
	return strings.ReplaceAll(strings.Join(items, ", "), "firing node.down ", "")
}

func (c *cluster) deliveryError() string { return c.View().Destination("ops").Delivery.Error }

func TestRefusedMessageHoldsUpNoOther(t *testing.T) {
	for _, status := range []int{http.StatusBadRequest, http.StatusForbidden, http.StatusInternalServerError} {
		inCluster(t, func(c *cluster) {
			c.setResponder(func(_ *http.Request, m *notify.Message) *http.Response {
				if strings.Contains(brief(m), "poison") {
					return response(status, `{"message": "Invalid Form Body"}`)
				}
				return nil
			})
			for _, name := range []string{"a", "b", "poison", "z"} {
				c.Put(statetest.Node(name, statetest.Down))
			}
			c.pass(3 * time.Minute)
			c.Put(statetest.Node("later", statetest.Down))
			c.pass(5 * time.Minute)
			if got := c.arrived(); got != "a, b, later, z" || !strings.Contains(c.deliveryError(), "Invalid Form Body") {
				t.Fatalf("status %d: got %q and the error %q", status, got, c.deliveryError())
			}

			c.pass(25 * time.Hour)
			c.setResponder(nil)
			c.want(6*time.Minute, "firing node.down poison")
			if c.deliveryError() != "" {
				t.Errorf("status %d: the error remains: %s", status, c.deliveryError())
			}
		})
	}
}

func TestFailingServerIsNotFloodedAndCatchesUp(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var attempts atomic.Int32
		c.setResponder(func(*http.Request, *notify.Message) *http.Response {
			attempts.Add(1)
			return response(http.StatusInternalServerError, "")
		})
		for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
			c.Put(statetest.Node(name, statetest.Down))
			c.pass(time.Minute)
		}
		c.pass(30 * time.Minute)
		if attempts.Load() > 20 {
			t.Errorf("%d attempts", attempts.Load())
		}
		c.setResponder(nil)
		c.pass(6 * time.Minute)
		if got := c.arrived(); got != "a, b, c, d, e, f" || c.deliveryError() != "" {
			t.Errorf("got %q and the error %q", got, c.deliveryError())
		}
	})
}

func TestEndOfAnEarlierNamesakeIsNotSent(t *testing.T) {
	inCluster(t, func(c *cluster) {
		namesake := func(n *state.Node) { n.Description.Hostname = "h2" }
		c.Put(statetest.Node("old", statetest.Down, namesake))
		c.want(5*time.Minute, "firing node.down h2")
		c.Apply(state.Delete(state.KindNode, "old"))
		c.Put(statetest.Node("new", statetest.Down, namesake))
		c.want(time.Hour, "firing node.down h2")
	})
}

func TestSlowDestinationHoldsUpNoOther(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var attempts atomic.Int32
		c.setResponder(func(r *http.Request, _ *notify.Message) *http.Response {
			if r.Host != "slow" {
				return nil
			}
			attempts.Add(1)
			_ = backoff.Pause(r.Context(), 29*time.Second) // an early end fails the request
			return response(http.StatusOK, "")
		})
		slow := destination("slow")
		slow.Spec.Delay = 45 * time.Second
		c.Put(slow, statetest.Node("n2", statetest.Down))
		c.want(100*time.Second, "firing node.down n2")
		c.pass(time.Hour)
		if got := c.View().Destination("slow").Delivery; attempts.Load() != 1 || got.Error != "" || got.SentAt.IsZero() {
			t.Errorf("%d attempts: %+v", attempts.Load(), got)
		}
	})
}

func TestRetryAfterIsHonored(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var attempts atomic.Int32
		c.setResponder(func(*http.Request, *notify.Message) *http.Response {
			if attempts.Add(1) > 1 {
				return nil
			}
			limited := response(http.StatusTooManyRequests, "rate_limited")
			limited.Header.Set("Retry-After", "600")
			return limited
		})
		c.Put(statetest.Node("n2", statetest.Down))
		c.want(2 * time.Minute)
		c.Put(statetest.Node("n3", statetest.Down))
		c.elect()
		c.want(9 * time.Minute)
		c.want(time.Minute, "firing node.down n2", "firing node.down n3")
	})
}

func TestTestMessageCountsLikeAnother(t *testing.T) {
	inCluster(t, func(c *cluster) {
		spec := c.View().Destination("ops").Spec
		spec.URL = "http://ops/hooks/long-secret-token?sig=another-token"
		c.setResponder(func(r *http.Request, _ *notify.Message) *http.Response {
			return response(http.StatusNotFound, "Cannot POST\n"+r.URL.RequestURI()+" channel_is_archived")
		})
		err := c.notifier.Test(c.t.Context(), spec)
		if err == nil || c.deliveryError() != err.Error() || !strings.Contains(err.Error(), "channel_is_archived") || strings.Contains(err.Error(), "token") {
			t.Fatalf("got %v, and stored %q", err, c.deliveryError())
		}

		c.Put(statetest.Node("n2", statetest.Down))
		c.want(time.Hour)
		c.setResponder(nil)
		if err := c.notifier.Test(c.t.Context(), spec); err != nil {
			t.Fatal(err)
		}
		c.want(6*time.Second, "", "firing node.down n2")
		if c.deliveryError() != "" {
			t.Errorf("the error remains: %s", c.deliveryError())
		}
	})
}
