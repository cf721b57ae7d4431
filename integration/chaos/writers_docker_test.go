//go:build docker

package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/integration/harness"
	"shoal/integration/lab"
)

// writers create configs until they are stopped. One whose answer is lost sends
// the request again, under the same id, to the next manager.
type writers struct {
	cancel context.CancelFunc
	wait   sync.WaitGroup

	mu     sync.Mutex
	acked  map[string]string // id by name
	times  []time.Time       // of the acknowledgements
	failed []error           // tries that were not acknowledged
}

// startWriters lets one writer begin at each of some managers.
func (c *cluster) startWriters(prefix string, hosts ...*lab.Host) *writers {
	ctx, cancel := context.WithCancel(c.t.Context())
	w := &writers{cancel: cancel, acked: map[string]string{}}
	for i := range hosts {
		var apis []*http.Client
		for j := range hosts {
			apis = append(apis, c.apis[hosts[(i+j)%len(hosts)]])
		}
		w.wait.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				w.write(c.t.Context(), apis, fmt.Sprintf("%s-%d-%d", prefix, i, n))
				spend(10 * time.Millisecond) // as fast as a busy cluster is written to
			}
		})
	}
	return w
}

// write creates one config, however often it has to ask.
func (w *writers) write(ctx context.Context, apis []*http.Client, name string) {
	body, _ := json.Marshal(swarm.ConfigSpec{Annotations: swarm.Annotations{Name: name}, Data: []byte("x")}) // it can be
	for try := 0; ctx.Err() == nil; try++ {
		id, err := create(ctx, apis[try%len(apis)], name, body, try > 0)
		w.mu.Lock()
		if err == nil {
			w.acked[name] = id
			w.times = append(w.times, time.Now())
		} else {
			w.failed = append(w.failed, fmt.Errorf("%s: %w", name, err))
		}
		w.mu.Unlock()
		if err == nil {
			return
		}
		spend(10 * time.Millisecond)
	}
}

func create(ctx context.Context, client *http.Client, name string, body []byte, again bool) (id string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://manager/configs/create", bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(api.RequestHeader, name)
	if again {
		r.Header.Set(api.RepeatedHeader, "1")
	}
	response, err := client.Do(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return "", err
	}
	if response.StatusCode != http.StatusCreated {
		return "", fmt.Errorf("%s: %s", response.Status, text)
	}
	var created swarm.ConfigCreateResponse
	return created.ID, json.Unmarshal(text, &created)
}

// stop ends the writers and returns the longest time without an acknowledgement
// while all of them wrote: the last answers may be late for want of others.
func (w *writers) stop() (gap time.Duration) {
	w.mu.Lock()
	n := len(w.times)
	w.mu.Unlock()
	w.cancel()
	w.wait.Wait()
	for i := 1; i < n; i++ {
		gap = max(gap, w.times[i].Sub(w.times[i-1]))
	}
	return gap
}

// awaitMore waits for n more acknowledgements.
func (w *writers) awaitMore(t *testing.T, n int) {
	t.Helper()
	count := func() int { w.mu.Lock(); defer w.mu.Unlock(); return len(w.acked) }
	want := count() + n
	harness.Must(t, lab.WaitFor(t.Context(), harness.Patience, "writes", func() (string, bool) { return fmt.Sprint(count(), " of ", want), count() >= want }))
}

// kept checks every id that was acknowledged, and that nothing else is there.
func (c *cluster) kept(acked map[string]string) {
	c.t.Helper()
	for _, h := range c.Hosts() {
		var configs []swarm.Config
		harness.Must(c.t, c.get(h, "/configs", &configs))
		there := map[string]string{}
		for _, config := range configs {
			there[config.Spec.Name] = config.ID
		}
		lost := 0
		for name, id := range acked {
			if there[name] != id {
				lost++
			}
		}
		if lost > 0 || len(configs) != len(acked) {
			c.t.Errorf("%s: of %d acknowledged writes %d are lost; %d configs are there", h.Name, len(acked), lost, len(configs))
		}
	}
}

// spread tells the median, the 99th percentile and the most of some durations.
func spread(all []time.Duration) string {
	slices.Sort(all)
	at := func(p int) time.Duration { return all[(len(all)-1)*p/100].Round(time.Millisecond) }
	return fmt.Sprintf("p50 %s, p99 %s, most %s", at(50), at(99), at(100))
}
