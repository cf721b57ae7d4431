package proxy

import (
	"net/http"
	"strings"
)

// BusyTasks returns the IDs of the tasks that get no new requests, but still have ordinary ones.
func (p *Proxy) BusyTasks() (ids []string) {
	for _, tasks := range p.index.Load().pools {
		ids = append(ids, tasks.busyTasks()...)
	}
	return ids
}

func (p *pool) busyTasks() (ids []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, b := range p.backends {
		if !b.serving.Load() && b.ordinary.Load() > 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// isStream reports whether a response is a WebSocket or an event stream, which need not ever end.
func isStream(res *http.Response) bool {
	mediaType, _, _ := strings.Cut(res.Header.Get("Content-Type"), ";")
	isEventStream := strings.EqualFold(strings.TrimSpace(mediaType), "text/event-stream")
	return isEventStream || res.StatusCode == http.StatusSwitchingProtocols
}

// endOrdinary records that an ordinary request has ended, or has turned out to be a stream.
func (b *backend) endOrdinary() {
	b.ordinary.Add(-1)
	b.removeIfUnused()
}

// removeIfUnused ends the streams of a removed route, once that interrupts no ordinary request.
func (b *backend) removeIfUnused() {
	if b.unrouted.Load() && b.ordinary.Load() == 0 {
		b.remove()
	}
}
