package proxy

import (
	"time"

	"shoal/api/usage"
)

// trial is an attempt that counts toward the comparison of a canary with the old version.
type trial struct {
	revision  uint64
	startedAt time.Time
}

// beginTrial returns nil unless a canary has traffic. It leaves out a request that follows a sticky cookie:
// the old version keeps all earlier sessions, whose requests differ from those of new visitors.
// So do the requests of testers, who select the canary.
func (p *pool) beginTrial(b *backend, c choice) *trial {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.weight == 0 || c.cookie == b.cookie || c.preview {
		return nil
	}
	t := &trial{revision: b.revision.Load(), startedAt: time.Now()}
	counts := p.counterLocked(t.revision)
	counts.untaken.Trial.Started++
	counts.open[t] = struct{}{}
	return t
}

// closeTrial adds a result, and stops counting t as open. t may be nil.
func (p *pool) closeTrial(t *trial, result usage.Trial) {
	if t == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	counts := p.counterLocked(t.revision)
	counts.untaken.Trial.Add(result)
	delete(counts.open, t)
}

// trialResult classifies the last attempt once it has ended.
func (x *exchange) trialResult() usage.Trial {
	isUnfinished := !x.stream && !x.download.complete
	switch {
	case x.brokeOff():
		return usage.Trial{Broken: 1}
	case x.response != nil && x.rejected():
		return usage.Trial{Rejected: 1}
	case isUnfinished && x.clientFailed():
		return usage.Trial{Abandoned: 1}
	}
	return usage.Trial{}
}

// rejected reports whether the response blames the client.
func (x *exchange) rejected() bool {
	res := x.response
	status := res.Header.Get(grpcStatus)
	if x.isCall {
		status = res.Trailer.Get(grpcStatus)
	}
	isGRPCClientError := status != "" && status != "0" && !grpcServerError(status)
	return isGRPCClientError || res.StatusCode/100 == 4
}

func (c *counter) openAges(now time.Time) (ages usage.Ages) {
	for t := range c.open {
		ages = ages.With(now.Sub(t.startedAt))
	}
	return ages
}
