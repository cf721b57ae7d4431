package pages

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"

	"shoal/api"
)

const (
	maxAuditEntries = 1000
	// eventWait ends a replay that a manager keeps open because its clock is behind this one.
	eventWait = 300 * time.Millisecond
)

type eventRow struct {
	At                               time.Time
	Type, Action, Name, URL, Details string
}

func eventsPage(ctx context.Context, r request) (page, error) {
	messages, err := replayEvents(ctx, r)
	rows := mapped(messages, newEventRow)
	slices.Reverse(rows)
	return page{Title: "Events", Template: "events", Data: newList(r, rows, func(e eventRow) []string {
		return []string{e.Type, e.Action, e.Name, e.Details}
	})}, err
}

// replayEvents returns the cluster events that the manager remembers, oldest first. It leaves
// out container events, for which the manager would call every node.
func replayEvents(ctx context.Context, r request) (all []events.Message, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	messages, failed := r.Client.Events(ctx, events.ListOptions{
		Since: "1", Until: time.Now().Format(time.RFC3339Nano), Filters: filters.NewArgs(filters.Arg("scope", "swarm")),
	})
	for {
		select {
		case m := <-messages:
			all = append(all, m)
		case <-time.After(eventWait):
			return all, nil
		case err := <-failed:
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return all, err
		}
	}
}

func newEventRow(m events.Message) eventRow {
	row := eventRow{
		At: time.Unix(0, m.TimeNano), Type: string(m.Type), Action: string(m.Action),
		Name: cmp.Or(m.Actor.Attributes["name"], shortID(m.Actor.ID)), Details: eventDetails(m.Actor.Attributes),
	}
	if m.Action != events.ActionRemove && (m.Type == events.ServiceEventType || m.Type == events.NodeEventType) {
		row.URL = objectPath(row.Type+"s", m.Actor.ID)
	}
	return row
}

// eventDetails lists attributes, and joins KEY.old and KEY.new as "KEY: old → new".
func eventDetails(attributes map[string]string) string {
	var details []string
	for _, key := range slices.Sorted(maps.Keys(attributes)) {
		name, value := strings.TrimSuffix(key, ".new"), attributes[key]
		if old := attributes[name+".old"]; old != "" {
			value = old + " → " + value
		}
		changed, isOld := strings.CutSuffix(key, ".old")
		if _, hasNew := attributes[changed+".new"]; key != "name" && (!isOld || !hasNew) {
			details = append(details, name+": "+value)
		}
	}
	return strings.Join(details, ", ")
}

func auditPage(ctx context.Context, r request) (page, error) {
	entries, err := r.Client.Audit(ctx, maxAuditEntries)
	slices.Reverse(entries)
	return page{Title: "Audit log", Template: "audit", Data: newList(r, entries, func(a api.Audit) []string {
		return append([]string{a.Who, a.Action, a.Call}, a.What...)
	})}, err
}
