package manager

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/metric"
	"shoal/internal/noderpc"
	"shoal/raftstore"
)

// pathHash is where a manager is asked for the hash of its state at an index.
const pathHash = "/rpc/hash"

const (
	// compareFirst and compareEvery are when the leader compares the managers'
	// states: soon, for a fault is most likely at a change of leaders, then rarely.
	compareFirst = time.Minute
	compareEvery = 10 * time.Minute
	// compareShare bounds what a large state costs: hashing takes at most one part
	// in so many of a core.
	compareShare = 500
	// compareWait is what the others get to reach the index and to hash.
	compareWait = time.Minute
)

// comparison is what the leader knows of the others' states.
type comparison struct {
	*local
	client *http.Client // reaches other managers
	differ prometheus.Gauge
	clock  *prometheus.GaugeVec
}

func newComparison(s *local, client *http.Client) (*comparison, error) {
	var set metric.Set
	c := &comparison{local: s, client: client, differ: set.Gauge("shoal_manager_states_differ", "Managers whose state differs from the leader's. Reported by the leader; should be 0.")}
	c.clock = set.GaugeVec("shoal_manager_clock_offset_seconds", "Clock offset of each manager from the leader, accurate to about one second.",
		"manager")
	r := s.cfg.Registerer
	return c, metric.Register(r, set...)
}

// sendAndReadClock records the clock offset of the manager that responds, whatever the status.
func (c *comparison) sendAndReadClock(r *http.Request) (*http.Response, error) {
	response, err := c.client.Do(r)
	if err != nil {
		return nil, err
	}
	if at, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		c.clock.WithLabelValues(r.URL.Host).Set(at.Sub(time.Now().Truncate(time.Second)).Seconds())
	}
	return response, nil
}

// compare looks whether all managers hold the same state. They must: each
// applies the same entries. One that differs, after damage or by a fault of
// ours, serves its workers wrongly, and the cluster once it leads.
func (c *comparison) compare(ctx context.Context) error {
	defer c.differ.Set(0)
	defer c.clock.Reset()
	for wait := compareFirst; ; {
		if err := backoff.Pause(ctx, wait); err != nil {
			return err
		}
		began := time.Now()
		own, err := c.hashAt(ctx, c.store.View().Index())
		if err != nil {
			return err
		}
		wait = max(compareEvery, compareShare*time.Since(began))
		differ := c.differing(own, c.store.Peers(), func(addr string, index uint64) (string, error) { return c.askHash(ctx, addr, index) })
		c.differ.Set(float64(len(differ)))
	}
}

// stateHash is that of a state at one index.
type stateHash struct {
	index uint64
	hash  string
}

func (c *comparison) hashAt(ctx context.Context, index uint64) (stateHash, error) {
	v, err := c.store.At(ctx, index)
	if err != nil {
		return stateHash{}, err
	}
	hash, err := v.Hash()
	return stateHash{index, hash}, err
}

// differing returns the managers that hold another state than own at its index,
// and tells of each. Who does not answer is asked again next time.
func (c *comparison) differing(own stateHash, peers []raftstore.Peer, ask func(addr string, index uint64) (string, error)) (ids []string) {
	for _, p := range peers {
		if p.ID == c.nodeID || !p.Reachable {
			continue
		}
		theirs, err := ask(p.Addr, own.index)
		switch {
		case err != nil:
			c.log.Debug("failed to compare manager state", "node", p.ID, "error", err)
		case theirs != own.hash:
			ids = append(ids, p.ID)
			c.log.Error("manager state differs from the leader's: run `shoal node demote NODE`, then `shoal node promote NODE` to resynchronize it",
				"node", p.ID, "index", own.index, "hash", theirs, "leader_hash", own.hash)
		}
	}
	return ids
}

func (c *comparison) askHash(ctx context.Context, addr string, index uint64) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, compareWait)
	defer cancel()
	body, err := noderpc.Open(ctx, c.sendAndReadClock, noderpc.Get(addr, pathHash+"?index="+strconv.FormatUint(index, 10)))
	if err != nil {
		return "", err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, 1<<10))
	return string(text), err
}

// hash answers another manager's askHash.
func (c *comparison) hash(w http.ResponseWriter, r *http.Request) error {
	index, err := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	if err != nil {
		return apierr.Invalid("index: %v", err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), compareWait)
	defer cancel()
	h, err := c.hashAt(ctx, index)
	if err != nil {
		return err
	}
	_, _ = io.WriteString(w, h.hash) // the other end has gone, if it fails
	return nil
}
