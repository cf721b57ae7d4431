package pages

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"time"

	"shoal/api/timeline"
	"shoal/api/usage"
)

// maxTimelineEntries keeps the page of a stack short in a crash loop.
const maxTimelineEntries = 200

type timelineData struct {
	Entries []timelineEntry // newest first
	Gaps    []timeline.Gap
	Period  period
	// NamesStacks is set for the timeline of all stacks.
	NamesStacks bool
}

type timelineEntry struct {
	timeline.Entry
	Tone tone
	Link link // to its revision, or to the logs of its time
}

func timelinePage(_ context.Context, r request) (page, error) {
	return page{Title: "Timeline", Template: "timeline-page", Data: r.period(lastDay)}, nil
}

// loadTimeline is a fragment, because the leader reads all its records for it.
func loadTimeline(ctx context.Context, r request) (timelineData, error) {
	data := timelineData{Period: r.period(lastDay), NamesStacks: r.name() == ""}
	history, err := r.Client.History(ctx, timeline.Query{Stack: r.name(), Since: data.Period.since(), Limit: maxTimelineEntries})
	data.Entries = mapped(history.Entries, newTimelineEntry)
	slices.Reverse(data.Entries)
	data.Gaps = history.Gaps
	return data, err
}

func newTimelineEntry(e timeline.Entry) timelineEntry {
	entry := timelineEntry{Entry: e, Tone: neutral}
	isRevision := e.Revision != 0 && (e.Kind == timeline.Deploy || e.Kind == timeline.Rollback)
	switch {
	case e.Severity == timeline.Critical:
		entry.Tone = bad
	case e.Severity == timeline.Warning:
		entry.Tone = warning
	case isRevision:
		entry.Tone = busy
	}
	switch {
	case e.Stack == "", e.Kind == timeline.Rehearsal: // its logs are among its details
	case isRevision:
		entry.Link = link{Text: "Changes", URL: objectPath("stacks", e.Stack, "history") + "?revision=" + strconv.FormatUint(e.Revision, 10)}
	case e.Severity != timeline.Info:
		entry.Link = link{Text: "Logs", URL: logsAround(objectPath("stacks", e.Stack, "logs"), e.At, "")}
	}
	return entry
}

// logsAround returns the URL of the lines near a time, optionally of those that contain a text.
func logsAround(page string, at time.Time, text string) string {
	const margin = 2 * time.Minute
	query := url.Values{"since": {at.Add(-margin).UTC().Format(time.RFC3339)}, "until": {at.Add(margin).UTC().Format(time.RFC3339)}}
	if text != "" {
		query.Set("search", text)
	}
	return page + "?" + query.Encode()
}

type requestsPageData struct {
	Source string
	Period period
}

func stackRequestsPage(ctx context.Context, r request) (page, error) {
	stack, err := r.Client.InspectStack(ctx, r.name())
	p := r.period(lastDay)
	return stackHeading(r, stack, "request-log-page", requestsPageData{objectPath("stacks", stack.Name, "request-log") + p.Query(), p}), err
}

type requestLogData struct {
	Requests []loggedRequest // newest first
	Notes    []string
}

type loggedRequest struct {
	usage.LoggedRequest
	Logs string // the lines that have its ID
}

// loadRequestLog is a fragment, because the leader asks the proxies for it.
func loadRequestLog(ctx context.Context, r request) (data requestLogData, _ error) {
	log, err := r.Client.RequestLog(ctx, usage.LogQuery{Stack: r.name(), Since: r.period(lastDay).since()})
	data.Requests = mapped(log.Requests, func(logged usage.LoggedRequest) loggedRequest {
		return loggedRequest{logged, logsAround(objectPath("stacks", r.name(), "logs"), logged.Time, logged.ID)}
	})
	slices.Reverse(data.Requests)
	data.Notes = mapped(first(log.Warnings, maxRecent), sentence)
	if len(log.Missing) > 0 {
		data.Notes = append(data.Notes, missingNodes(log.Missing))
	}
	if log.Truncated {
		data.Notes = append(data.Notes, "Only the newest "+count(len(log.Requests), "request")+" are shown.")
	}
	return data, err
}
