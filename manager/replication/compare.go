package replication

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/metric"
	"shoal/raftstore"
)

// PathHash is where a manager is asked for the hash of its state at an index.
const PathHash = "/rpc/hash"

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

// ComparisonConfig configures a Comparison.
type ComparisonConfig struct {
	NodeID     string
	Store      *raftstore.Store
	Client     *http.Client // reaches other managers
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// Comparison is what the leader knows of the others' states.
type Comparison struct {
	ComparisonConfig
	differ prometheus.Gauge
	clock  *prometheus.GaugeVec
	latest atomic.Pointer[map[string]bool]
}

// NewComparison returns a Comparison.
func NewComparison(config ComparisonConfig) (*Comparison, error) {
	var set metric.Set
	c := &Comparison{ComparisonConfig: config}
	c.differ = set.Gauge("shoal_manager_states_differ", "Managers whose state differs from the leader's. Reported by the leader; should be 0.")
	c.clock = set.GaugeVec("shoal_manager_clock_offset_seconds", "Clock offset of each manager from the leader, accurate to about one second.",
		"manager")
	return c, metric.Register(c.Registerer, set...)
}

// Differs returns for each manager that was compared last time whether its state differs, by node ID.
func (c *Comparison) Differs() map[string]bool {
	if latest := c.latest.Load(); latest != nil {
		return *latest
	}
	return nil
}

// sendAndReadClock records the clock offset of the manager that responds, whatever the status.
func (c *Comparison) sendAndReadClock(r *http.Request) (*http.Response, error) {
	response, err := c.Client.Do(r)
	if err != nil {
		return nil, err
	}
	if at, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		c.clock.WithLabelValues(r.URL.Host).Set(at.Sub(time.Now().Truncate(time.Second)).Seconds())
	}
	return response, nil
}

// Run looks whether all managers hold the same state. They must: each
// applies the same entries. One that differs, after damage or by a fault of
// ours, serves its workers wrongly, and the cluster once it leads.
func (c *Comparison) Run(ctx context.Context) error {
	defer c.differ.Set(0)
	defer c.clock.Reset()
	defer c.latest.Store(nil)
	for wait := compareFirst; ; {
		if err := backoff.Pause(ctx, wait); err != nil {
			return err
		}
		began := time.Now()
		own, err := c.hashAt(ctx, c.Store.View().Index())
		if err != nil {
			return err
		}
		minWait := compareShare * time.Since(began)
		differs, count := c.differing(own, c.Store.Peers(), func(addr string, index uint64) (string, error) { return c.askHash(ctx, addr, index) })
		c.latest.Store(&differs)
		c.differ.Set(float64(count))
		wait = max(compareEvery, minWait)
		if count > 0 { // so that a repair is noticed soon
			wait = max(compareFirst, minWait)
		}
	}
}

// stateHash is that of a state at one index.
type stateHash struct {
	index uint64
	hash  string
}

func (c *Comparison) hashAt(ctx context.Context, index uint64) (stateHash, error) {
	v, err := c.Store.At(ctx, index)
	if err != nil {
		return stateHash{}, err
	}
	hash, err := v.Hash()
	return stateHash{index, hash}, err
}

// differing returns for each manager that responds whether its state at the index of own differs, and how many do.
func (c *Comparison) differing(own stateHash, peers []raftstore.Peer, ask func(addr string, index uint64) (string, error)) (differs map[string]bool, count int) {
	differs = map[string]bool{c.NodeID: false}
	for _, p := range peers {
		if p.ID == c.NodeID || !p.Reachable {
			continue
		}
		theirs, err := ask(p.Addr, own.index)
		switch {
		case err != nil:
			c.Log.Debug("failed to compare manager state", "node", p.ID, "error", err)
		case theirs != own.hash:
			differs[p.ID] = true
			count++
			c.Log.Error("manager state differs from the leader's: run `shoal node demote NODE`, then `shoal node promote NODE` to resynchronize it",
				"node", p.ID, "index", own.index, "hash", theirs, "leader_hash", own.hash)
		default:
			differs[p.ID] = false
		}
	}
	return differs, count
}

func (c *Comparison) askHash(ctx context.Context, addr string, index uint64) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, compareWait)
	defer cancel()
	body, err := noderpc.Open(ctx, c.sendAndReadClock, noderpc.Get(addr, PathHash+"?index="+strconv.FormatUint(index, 10)))
	if err != nil {
		return "", err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, 1<<10))
	return string(text), err
}

// ServeHash answers another manager's askHash.
func (c *Comparison) ServeHash(w http.ResponseWriter, r *http.Request) error {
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
