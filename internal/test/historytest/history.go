// Package historytest proves that a cluster answers as one copy of its state
// would. Clients write and read configs through the API while a test breaks
// things, and every question is noted with its answer. Judge then looks for an
// order of all of them in which each answer is right.
package historytest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/docker/docker/api/types/swarm"
)

// Doer is a way to one manager's API; http.Client is one.
type Doer interface {
	Do(*http.Request) (*http.Response, error)
}

// History is what clients asked of one cluster, and what they were answered.
type History struct {
	// Name begins the names of the configs, which must not be there yet.
	Name string
	// Keys is how many configs the clients share.
	Keys int
	// Pause is what a client waits between two questions, on average.
	Pause time.Duration
	// Patience is how long a client waits for an answer.
	Patience time.Duration

	clock  atomic.Int64 // of calls and answers, so that two are never at once
	values atomic.Int64
	mu     sync.Mutex
	ops    []operation
	odd    []error
}

// Client asks one manager question after question until ctx ends. The same seed
// and number ask the same.
func (h *History) Client(ctx context.Context, number int, api Doer, seed uint64) {
	c := client{h: h, number: number, api: api, rand: rand.New(rand.NewPCG(seed, uint64(number)))} //nolint:gosec // chance, not a secret
	for c.pause(ctx) {
		c.step(ctx, fmt.Sprint(h.Name, "key", c.rand.IntN(h.Keys)))
	}
}

// pause waits between two questions, and says whether there is to be another.
func (c *client) pause(ctx context.Context) bool {
	select {
	case <-time.After(time.Duration(c.rand.Int64N(int64(2 * c.h.Pause)))):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// client asks one question at a time.
type client struct {
	h      *History
	number int
	api    Doer
	rand   *rand.Rand
}

// step reads a config and mostly changes what it has found.
func (c *client) step(ctx context.Context, key string) {
	found := c.ask(ctx, operation{key: key, kind: read}, http.MethodGet, "/configs/"+key, nil)
	if found == nil || c.rand.IntN(4) == 0 || !c.pause(ctx) {
		return
	}
	spec := swarm.ConfigSpec{Annotations: swarm.Annotations{Name: key, Labels: map[string]string{"v": fmt.Sprint("v", c.h.values.Add(1))}}}
	op := operation{key: key, old: found.Spec.Labels["v"], value: spec.Labels["v"]}
	switch {
	case c.rand.IntN(4) == 0:
		op.kind = remove
		c.ask(ctx, op, http.MethodDelete, "/configs/"+key, nil)
	case found.ID == "" || c.rand.IntN(8) == 0:
		op.kind = create
		spec.Data = []byte("x")
		c.ask(ctx, op, http.MethodPost, "/configs/create", spec)
	default:
		op.kind = update
		c.ask(ctx, op, http.MethodPost, fmt.Sprintf("/configs/%s/update?version=%d", found.ID, found.Version.Index), spec)
	}
}

// ask sends a question and notes it with the answer. It returns the config that
// a read has found, an empty one if there is none, nil if nobody answered.
func (c *client) ask(ctx context.Context, op operation, method, path string, body any) *swarm.Config {
	ctx, cancel := context.WithTimeout(ctx, c.h.Patience)
	defer cancel()
	var content io.Reader = http.NoBody
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			panic(err) // of a spec that was just made
		}
		content = bytes.NewReader(text)
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://manager"+path, content)
	if err != nil {
		panic(err)
	}
	r.Header.Set("Content-Type", "application/json")
	op.client, op.call = c.number, c.h.clock.Add(1)
	status, text, err := c.send(r)
	op.answered = c.h.clock.Add(1)
	op.result = op.judge(status, text, err)
	var found swarm.Config
	if op.kind == read && op.result == done {
		if err := json.Unmarshal(text, &found); err != nil {
			op.result = strange
		}
		op.value = found.Spec.Labels["v"]
	}
	c.h.note(op, status, text)
	if op.kind != read || op.result != done && op.result != refused {
		return nil
	}
	return &found
}

func (c *client) send(r *http.Request) (int, []byte, error) {
	response, err := c.api.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, text, err
}

func (h *History) note(op operation, status int, text []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if op.result == strange && len(h.odd) < 10 { // the others will be like them
		h.odd = append(h.odd, fmt.Errorf("%s %s: status %d: %s", op.kind, op.key, status, strings.TrimSpace(string(text))))
	}
	h.ops = append(h.ops, op)
}

// Answered is how many questions got an answer that says what was done.
func (h *History) Answered() (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, op := range h.ops {
		if op.result == done || op.result == refused {
			n++
		}
	}
	return n
}
