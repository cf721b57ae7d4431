package top

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"shoal/api/usage"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const maxHostBytes = 255

// RequestLog returns the newest failed and slow requests. It asks every node, because any may have been a proxy.
func (n Archives) RequestLog(ctx context.Context, v *state.View, q usage.LogQuery, now time.Time) (usage.RequestLog, error) {
	if err := checkLogQuery(q, now); err != nil {
		return usage.RequestLog{}, err
	}
	_, selection, err := selectServices(v, q.Stack, q.Services)
	if err != nil {
		return usage.RequestLog{}, err
	}
	selection.Since, selection.Until = limitRange(q.Since, q.Until, now, usage.Week)
	if q.Until.IsZero() {
		selection.Until = selection.Until.Add(time.Hour) // the clock of a node may be ahead
	}
	selection.Log = usage.LogQuery{Host: strings.ToLower(strings.TrimSuffix(q.Host, ".")), Status: q.Status, ID: q.ID}
	isProxy := map[string]bool{}
	for _, node := range v.Whole().IngressNodes() {
		isProxy[node.ID] = true
	}
	log := usage.RequestLog{Requests: []usage.LoggedRequest{}, Warnings: removalWarnings(v, q.Stack, selection.Since)}
	call := nodeCall{nodes: slices.Collect(v.Nodes()), path: usage.RequestLogPath, selection: selection}
	missing, err := gather(ctx, n, v, call, func(node *state.Node, part usage.RequestLog) {
		addRequests(&log, part, query.NodeName(v, node.ID))
		log.Warnings = append(log.Warnings, warningsOf(v, node, part.Warnings)...)
		if !part.KeptSince.IsZero() && part.KeptSince.Before(node.CreatedAt) { // a node knows only the hour
			part.KeptSince = node.CreatedAt
		}
		if isProxy[node.ID] && part.KeptSince.After(log.KeptSince) {
			log.KeptSince = part.KeptSince
		}
	})
	log.Missing = slices.DeleteFunc(missing, func(node usage.MissingNode) bool { return !isProxy[node.ID] })
	slices.Sort(log.Warnings)
	return log, err
}

func checkLogQuery(q usage.LogQuery, now time.Time) error {
	if err := usage.CheckRange(q.Since, q.Until, now); err != nil {
		return apierr.Invalid("%v", err)
	}
	if err := usage.CheckStatus(q.Status); err != nil && q.Status != "" {
		return apierr.Invalid("invalid status %.60q: %v", q.Status, err)
	}
	if q.ID != "" && !usage.IsRequestID(q.ID) {
		return apierr.Invalid("invalid id %.60q: %v", q.ID, usage.ErrRequestID)
	}
	_, _, splitErr := net.SplitHostPort(q.Host)
	hasPort := splitErr == nil
	if hasPort || len(q.Host) > maxHostBytes || strings.ContainsAny(q.Host, "/ ") {
		return apierr.Invalid("invalid host %.60q: must be a name such as shop.example.com, without a scheme, a port or a path", q.Host)
	}
	return nil
}

func addRequests(log *usage.RequestLog, part usage.RequestLog, node string) {
	for _, r := range part.Requests {
		r.Node = node
		log.Requests = append(log.Requests, r)
	}
	log.Truncated = log.Truncated || part.Truncated
	log.KeepNewest()
}
