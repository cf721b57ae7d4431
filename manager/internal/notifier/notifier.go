// Package notifier sends a message when a problem starts and when it ends. It owns Destination.Delivery.
//
// Sources list the conditions of a view. A condition that lasts becomes a problem of each destination,
// and the problems that change within the destination's delay become one message.
package notifier

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/api/notify"
	"shoal/api/usage"
	"shoal/internal/backoff"
	"shoal/internal/id"
	"shoal/internal/outbound"
	"shoal/manager/controller"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

const (
	// checkEvery is the time between two evaluations of the sources.
	checkEvery = 5 * time.Second
	minRetry   = 10 * time.Second
	maxRetry   = 5 * time.Minute
	// giveUpAfter keeps a message that is always rejected from blocking the later ones.
	giveUpAfter = 24 * time.Hour
)

// Config configures a Notifier.
type Config struct {
	Store     controller.Store
	Usage     func(ctx context.Context, nodeID string) (usage.Report, error)
	Log       *slog.Logger
	Transport http.RoundTripper // optional
}

// Notifier is the controller.
type Notifier struct {
	config Config
	sender sender
}

// New returns a Notifier.
func New(c Config) *Notifier {
	c.Log = cmp.Or(c.Log, slog.Default())
	return &Notifier{config: c, sender: sender{client: outbound.NewClient(c.Transport)}}
}

// Test sends a test message once.
func (n *Notifier) Test(ctx context.Context, to notify.Spec) error {
	return n.sender.send(ctx, to, newMessage(n.config.Store.View(), to, notify.TestMessage, time.Now().UTC()))
}

// Run reports problems until ctx ends. Only the leader runs it.
func (n *Notifier) Run(ctx context.Context) error {
	hosts := &disks{report: n.config.Usage}
	all := append(sources(), hosts.conditions)
	return n.poll(ctx, func(v *state.View) (found []condition) {
		hosts.refresh(ctx, v)
		for _, find := range all {
			found = append(found, find(v, time.Now())...)
		}
		return found
	}, func(seen *tracker, d state.Destination) error {
		return n.serve(ctx, seen, d, func(next state.Destination) error { return n.save(ctx, &next) })
	})
}

// poll evaluates conditions and serves the destinations concurrently. Without destinations it does nothing.
func (n *Notifier) poll(ctx context.Context, find func(*state.View) []condition, serve func(*tracker, state.Destination) error) error {
	defer n.sender.client.CloseIdleConnections()
	seen := newTracker(time.Now())
	for backoff.Pause(ctx, checkEvery) == nil {
		changed, v := n.config.Store.Changed(), n.config.Store.View()
		destinations := slices.Collect(v.Destinations())
		if len(destinations) == 0 {
			_ = backoff.Until(ctx, changed, time.Time{}) // the loop checks ctx
			seen = newTracker(time.Now())
			continue
		}
		seen.observe(v, find(v), time.Now().UTC())
		var group errgroup.Group
		for _, d := range destinations {
			group.Go(func() error { return serve(seen, *d) })
		}
		if err := group.Wait(); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// serve brings the problems of a destination up to date, and sends its message if that is due.
func (n *Notifier) serve(ctx context.Context, seen *tracker, d state.Destination, save func(state.Destination) error) error {
	before := d.Delivery
	d.Delivery = seen.plan(ctx, d)
	if d.Delivery.Outbox != before.Outbox || !slices.Equal(d.Delivery.Problems, before.Problems) {
		if err := save(d); err != nil {
			return err
		}
	}
	message := d.Delivery.Outbox
	if message == nil || seen.now.Before(d.Delivery.RetryAt) {
		return nil
	}
	err := n.sender.send(ctx, d.Spec, message)
	if err == nil {
		d.Delivery = state.Delivery{Problems: d.Delivery.Problems, SentAt: seen.now}
		return save(d)
	}
	d.Delivery.Error, d.Delivery.RetryAt = err.Error(), seen.now.Add(backoff.Step(minRetry, maxRetry, d.Delivery.Attempts))
	d.Delivery.Attempts++
	if seen.now.Sub(message.Timestamp) >= giveUpAfter {
		d.Delivery.Outbox = nil
	}
	n.config.Log.Warn("failed to send a notification", "destination", d.Spec.Name, "retry", d.Delivery.Outbox != nil, "error", err)
	return save(d)
}

// save stores a destination, unless it was removed or replaced meanwhile.
func (n *Notifier) save(ctx context.Context, d *state.Destination) error {
	return n.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if stored := v.Destination(d.Key()); stored == nil || !stored.CreatedAt.Equal(d.CreatedAt) {
			return nil, nil
		}
		return []state.Change{state.Put(d)}, nil
	})
}

func newMessage(v *state.View, to notify.Spec, messageType string, now time.Time) *notify.Message {
	data := notify.Data{ClusterID: query.Deref(v.Cluster()).ID, Destination: to.Name}
	return &notify.Message{ID: "msg_" + id.New(), Type: messageType, Timestamp: now, Data: data}
}
