// Package notifier sends a message when a problem starts and when it ends. It owns Destination.Delivery.
//
// Each destination tracks the problems that it was told of, and those that change within its delay become one message.
package notifier

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"shoal/api/notify"
	"shoal/internal/backoff"
	"shoal/internal/id"
	"shoal/internal/net/outbound"
	"shoal/manager/controller"
	"shoal/manager/controller/problem"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// checkEvery is the time between two looks at the problems, and so between two messages to a destination.
const checkEvery = 5 * time.Second

// Config configures a Notifier.
type Config struct {
	Store     controller.Store
	Problems  *problem.Monitor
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

// Run reports the problems of the cluster until ctx ends. Only the leader runs it.
func (n *Notifier) Run(ctx context.Context) error {
	return n.poll(ctx, n.config.Problems.Report, storedDeliveries{n.config.Store})
}

// WatchQuorum reports that this manager has no leader, and when it has one again. Every manager runs it.
func (n *Notifier) WatchQuorum(ctx context.Context) error {
	return n.poll(ctx, n.config.Problems.QuorumReport, &localDeliveries{store: n.config.Store})
}

// Test sends a test message. If the destination exists, the result counts like that of any other message.
func (n *Notifier) Test(ctx context.Context, to notify.Spec) error {
	v := n.config.Store.View()
	result := n.sender.send(ctx, to, newMessage(v, to, notify.TestMessage, time.Now().UTC()), to.To)
	d := v.Destination(to.Name)
	if d == nil {
		return result.err
	}
	err := storedDeliveries{n.config.Store}.update(ctx, d, func(delivery *state.Delivery) {
		if !result.isDelivered {
			delivery.Error = result.err.Error()
			return
		}
		delivery.SentAt = time.Now().UTC()
		delivery.RetryAt = time.Time{}
		if !hasBacklog(*delivery) { // which is sent next, and may still be refused
			delivery.Error = result.text()
		}
	})
	if err != nil && result.err == nil {
		return fmt.Errorf("it arrived, but the result was not stored: %w", err)
	}
	return result.err
}

// poll serves each destination that is not still busy with its last message. Without destinations it does nothing.
func (n *Notifier) poll(ctx context.Context, report func() *problem.Report, store deliveries) error {
	defer n.sender.client.CloseIdleConnections()
	var sending sync.WaitGroup
	defer sending.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	seen := &tracker{}
	queues := map[string]*queue{}
	for backoff.Pause(ctx, checkEvery) == nil {
		changed := n.config.Store.Changed()
		v := n.config.Store.View()
		maps.DeleteFunc(queues, func(_ string, q *queue) bool { return !exists(v, q.destination) })
		destinations := slices.Collect(v.Destinations())
		if len(destinations) == 0 {
			_ = backoff.Until(ctx, changed, time.Time{}) // the loop checks ctx
			seen = &tracker{}
			continue
		}
		latest := report()
		if latest == nil {
			continue
		}
		seen.observe(v, latest, time.Now().UTC())
		for _, d := range destinations {
			if queues[d.Key()] == nil {
				queues[d.Key()] = &queue{destination: d, store: store, sender: n.sender, log: n.config.Log}
			}
			if err := queues[d.Key()].serve(ctx, seen, &sending); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func newMessage(v *state.View, to notify.Spec, messageType string, now time.Time) *notify.Message {
	data := notify.Data{ClusterID: query.Deref(v.Cluster()).ID, Destination: to.Name}
	return &notify.Message{ID: "msg_" + id.New(), Type: messageType, Timestamp: now, Data: data}
}
