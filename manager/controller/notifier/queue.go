package notifier

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/api/notify"
	"shoal/internal/backoff"
	"shoal/raftstore/state"
)

const (
	minRetry = 10 * time.Second
	maxRetry = 5 * time.Minute
	// attemptsBeforeSplit is how often a message is sent unchanged if the server itself may be at fault.
	attemptsBeforeSplit = 3
	// maxDeferred limits the mails that wait for some of their recipients.
	maxDeferred = 20
)

// queue sends the messages of one destination, one at a time.
//
// A message is retried unchanged while its server is unavailable. If the server may object to its content, the
// message is taken back once another one is due, and its problems are retried in ever smaller groups.
type queue struct {
	destination *state.Destination
	store       deliveries
	sender      sender
	log         *slog.Logger

	// While isBusy is set, the other fields belong to the goroutine that sends. A new leader starts without them.
	isBusy   atomic.Bool
	last     attempt
	refusals map[string]refusal // by the key of the problem
	deferred []deferredMail
}

// attempt is the result of sending a message.
type attempt struct {
	messageID string
	result
}

// refusal is how often a problem was in a message that was taken back.
type refusal struct {
	count   int
	retryAt time.Time
}

// deferredMail has arrived, except for recipients that the server has asked to try again later.
type deferredMail struct {
	message    *notify.Message
	recipients []string
	attempts   int
	retryAt    time.Time
}

// serve brings the problems of the destination up to date, and starts to send what is due.
func (q *queue) serve(ctx context.Context, seen *tracker, sending *sync.WaitGroup) error {
	if q.isBusy.Load() {
		return nil
	}
	before := q.store.get(q.destination)
	next := q.plan(seen, before)
	if next.Outbox != before.Outbox || !slices.Equal(next.Problems, before.Problems) {
		err := q.store.update(ctx, q.destination, func(d *state.Delivery) {
			d.Problems = next.Problems
			d.Outbox = next.Outbox
			d.Attempts = next.Attempts
			d.RetryAt = next.RetryAt
		})
		if err != nil {
			return err
		}
	}
	var send func()
	now := seen.now
	switch i := q.nextDeferred(now); {
	case next.Outbox != nil && !now.Before(next.RetryAt):
		send = func() { q.sendOutbox(ctx, next.Outbox) }
	case i >= 0:
		send = func() { q.sendDeferred(ctx, i) }
	default:
		return nil
	}
	q.isBusy.Store(true)
	sending.Go(func() {
		defer q.isBusy.Store(false)
		send()
	})
	return nil
}

// plan returns the next state of the delivery.
func (q *queue) plan(seen *tracker, d state.Delivery) state.Delivery {
	d.Problems = seen.end(seen.start(q.destination, d.Problems), d.Outbox != nil)
	if d.Outbox != nil && q.mustTakeBack(d, seen.now) {
		d = q.takeBack(d, seen.now)
	}
	if d.Outbox != nil {
		return d
	}
	maps.DeleteFunc(q.refusals, func(key string, _ refusal) bool {
		return !slices.ContainsFunc(d.Problems, func(p state.TrackedProblem) bool { return p.Key == key && unreported(p) })
	})
	group := q.nextGroup(d.Problems, seen.now)
	if len(group) == 0 {
		return d
	}
	d.Outbox = newMessage(seen.view, q.destination.Spec, notify.ProblemsMessage, seen.now)
	for _, status := range []notify.Status{notify.Firing, notify.Notice, notify.Resolved} {
		for _, i := range group {
			if p := &d.Problems[i]; p.Problem.Status == status {
				d.Outbox.Data.Problems = append(d.Outbox.Data.Problems, p.Problem)
				p.Reported = status
			}
		}
	}
	return d
}

// nextGroup returns the positions of the problems for the next message, if one is due. New problems
// come first, and never share a message with one that was refused.
func (q *queue) nextGroup(problems []state.TrackedProblem, now time.Time) []int {
	var fresh, refused []int
	isFreshDue := false
	for i, p := range problems {
		r, wasRefused := q.refusals[p.Key]
		switch {
		case !unreported(p):
		case !wasRefused:
			fresh = append(fresh, i)
			isFreshDue = isFreshDue || now.Sub(p.ChangedAt) >= q.store.delay(q.destination)
		case !now.Before(r.retryAt):
			refused = append(refused, i)
		}
	}
	if isFreshDue {
		return fresh
	}
	if len(refused) == 0 {
		return nil
	}
	refusalAt := func(i int) refusal { return q.refusals[problems[i].Key] }
	slices.SortStableFunc(refused, func(a, b int) int { return refusalAt(a).retryAt.Compare(refusalAt(b).retryAt) })
	first := refusalAt(refused[0])
	together := slices.DeleteFunc(refused, func(i int) bool { return refusalAt(i) != first })
	return together[:(len(together)+1)/2]
}

func (q *queue) mustTakeBack(d state.Delivery, now time.Time) bool {
	if now.Sub(d.Outbox.Timestamp) >= giveUpAfter {
		return true // what still holds is sent in a new one
	}
	if q.last.messageID != d.Outbox.ID || q.last.blame == blameServer {
		return false
	}
	isRetryDue := !now.Before(d.RetryAt)
	hasFailedRepeatedly := isRetryDue && d.Attempts >= attemptsBeforeSplit
	isHopeless := q.last.blame == blameContent || hasFailedRepeatedly
	if isHopeless && len(d.Outbox.Data.Problems) > 1 {
		return true
	}
	next := q.nextGroup(d.Problems, now)
	if len(next) == 0 {
		return false
	}
	_, wasRefused := q.refusals[d.Problems[next[0]].Key]
	return isRetryDue || !wasRefused
}

// takeBack makes the problems of the outbox unreported again.
func (q *queue) takeBack(d state.Delivery, now time.Time) state.Delivery {
	if q.refusals == nil {
		q.refusals = map[string]refusal{}
	}
	for i := range d.Problems {
		p := &d.Problems[i]
		isInMessage := slices.ContainsFunc(d.Outbox.Data.Problems, func(sent notify.Problem) bool {
			return sent.Kind == p.Problem.Kind && sent.Name == p.Problem.Name && sent.StartedAt.Equal(p.Problem.StartedAt)
		})
		if isInMessage {
			count := q.refusals[p.Key].count
			q.refusals[p.Key] = refusal{count: count + 1, retryAt: now.Add(backoff.Step(minRetry, maxRetry, count))}
			p.Reported = ""
		}
	}
	d.Outbox = nil
	d.RetryAt = time.Time{}
	return d
}

func (q *queue) sendOutbox(ctx context.Context, m *notify.Message) {
	to := q.destination.Spec
	if q.last.messageID != m.ID || !q.last.isDelivered { // or else only its result was not stored
		q.note(attempt{messageID: m.ID, result: q.sender.send(ctx, to, m, to.To)})
		q.deferMail(m, q.last.result)
	}
	if ctx.Err() != nil {
		return
	}
	if q.last.err != nil {
		q.log.Warn("failed to send a notification", "destination", to.Name, "error", q.last.err)
	}
	now := time.Now().UTC()
	isRefused := func(p state.TrackedProblem) bool { return unreported(p) && q.refusals[p.Key].count > 0 }
	q.record(ctx, func(d *state.Delivery) {
		if !q.last.isDelivered {
			d.Error = q.last.text()
			d.RetryAt = now.Add(max(q.last.retryAfter, backoff.Step(minRetry, maxRetry, d.Attempts)))
			d.Attempts++
			return
		}
		next := state.Delivery{Problems: d.Problems, SentAt: now, Error: q.last.text()}
		if next.Error == "" && slices.ContainsFunc(d.Problems, isRefused) {
			next.Error = d.Error
		}
		*d = next
	})
}

// note records an attempt. If a server accepts a message that it has failed on, it was at fault and not the others either.
func (q *queue) note(next attempt) {
	hasFailedOnIt := next.messageID == q.last.messageID
	if next.isDelivered && hasFailedOnIt && q.last.blame != blameContent {
		clear(q.refusals)
	}
	q.last = next
}

// deferMail keeps a mail that has arrived for only some of its recipients.
func (q *queue) deferMail(m *notify.Message, r result) {
	if !r.isDelivered || len(r.deferred) == 0 {
		return
	}
	if len(q.deferred) == maxDeferred {
		q.log.Warn("dropped the oldest deferred mail", "destination", q.destination.Spec.Name, "recipients", q.deferred[0].recipients)
		q.deferred = q.deferred[1:]
	}
	q.deferred = append(q.deferred, deferredMail{message: m, recipients: r.deferred, retryAt: time.Now().Add(minRetry)})
}

// nextDeferred returns the position of a mail that is due, or -1. Each recipient gets the oldest one first.
func (q *queue) nextDeferred(now time.Time) int {
	var waiting []string
	for i, m := range q.deferred {
		isNext := !slices.ContainsFunc(m.recipients, func(r string) bool { return slices.Contains(waiting, r) })
		if isNext && !now.Before(m.retryAt) {
			return i
		}
		waiting = append(waiting, m.recipients...)
	}
	return -1
}

func (q *queue) sendDeferred(ctx context.Context, i int) {
	m := &q.deferred[i]
	r := q.sender.send(ctx, q.destination.Spec, m.message, m.recipients)
	if r.isDelivered || r.hasRejectedRecipient {
		m.recipients = r.deferred
	}
	m.attempts++
	m.retryAt = time.Now().Add(backoff.Step(minRetry, maxRetry, m.attempts))
	if len(m.recipients) == 0 || r.blame == blameContent || time.Since(m.message.Timestamp) >= giveUpAfter {
		q.deferred = slices.Delete(q.deferred, i, i+1)
	}
	isComplete := r.err == nil && len(q.deferred) == 0
	if isComplete && q.last.isDelivered && !q.last.hasRejectedRecipient {
		q.record(ctx, func(d *state.Delivery) { d.Error = "" })
	}
}

func (q *queue) record(ctx context.Context, change func(*state.Delivery)) {
	if err := q.store.update(ctx, q.destination, change); err != nil && ctx.Err() == nil {
		q.log.Warn("failed to store the result of a notification", "destination", q.destination.Spec.Name, "error", err)
	}
}
