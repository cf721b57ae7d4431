package engine

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	plugintypes "github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/system"
)

// maxFactsAge covers changes that neither an event nor hostFingerprint shows.
const maxFactsAge = 5 * time.Minute

// facts are what Describe reads from the engine.
type facts struct {
	info    system.Info
	plugins plugintypes.PluginsListResponse
}

// factsCache keeps the facts while the engine reports no change. To respond, the engine starts several programs.
type factsCache struct {
	mu        sync.Mutex
	isWatched bool
	changes   int // counts the events, and the starts and ends of the watch

	facts  *facts
	key    string
	readAt time.Time
}

// get calls read unless its last result still holds.
func (c *factsCache) get(fingerprint string, read func() (facts, error)) (facts, error) {
	c.mu.Lock()
	key := fmt.Sprint(c.changes, " ", fingerprint)
	isCurrent := c.isWatched && c.key == key && time.Since(c.readAt) < maxFactsAge
	cached := c.facts
	c.mu.Unlock()
	if isCurrent {
		return *cached, nil
	}
	fresh, err := read()
	if err != nil {
		return facts{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.facts = &fresh
	c.key = key
	c.readAt = time.Now()
	return fresh, nil
}

func (c *factsCache) invalidate(isWatched bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isWatched = isWatched
	c.changes++
}

// watchFacts enables the cache until ctx or the stream of events ends.
func (e *Engine) watchFacts(ctx context.Context, since string) {
	defer e.facts.invalidate(false)
	types := filters.NewArgs(filters.Arg("type", string(events.DaemonEventType)), filters.Arg("type", string(events.PluginEventType)))
	messages, errs := e.client().Events(ctx, events.ListOptions{Since: since, Filters: types})
	for {
		e.facts.invalidate(true)
		select {
		case <-messages:
		case <-errs: //nolint:errcheck // Watch reports a lost engine, and Describe works without the cache
			return
		}
	}
}

// hostFingerprint changes with what the engine reports without an event: the hostname, processors,
// memory, and plugins that it does not manage. What cannot be read is left out.
func hostFingerprint() string {
	hostname, _ := os.Hostname()
	processors, _ := os.ReadFile("/sys/devices/system/cpu/online")
	memory, _ := os.ReadFile("/proc/meminfo")
	totalMemory, _, _ := bytes.Cut(memory, []byte("\n"))
	parts := []string{hostname, string(processors), string(totalMemory)}
	for _, dir := range []string{"/run/docker/plugins", "/etc/docker/plugins", "/usr/lib/docker/plugins"} {
		if info, err := os.Stat(dir); err == nil {
			parts = append(parts, info.ModTime().String())
		}
	}
	return strings.Join(parts, " ")
}
