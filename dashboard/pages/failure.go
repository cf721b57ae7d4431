package pages

import (
	"context"

	"shoal/api/failure"
)

// maxFailures limits the records that a page loads with each poll.
const maxFailures = 200

func loadFailures(ctx context.Context, r request, q failure.Query) (list[failure.Failure], error) {
	q.Limit = maxFailures
	history, err := r.Client.Failures(ctx, q)
	return newList(r, history.Failures, func(f failure.Failure) []string {
		return []string{string(f.Kind), f.Stack, f.Service, f.Node, f.Message}
	}), err
}

func failuresPage(ctx context.Context, r request) (page, error) {
	failures, err := loadFailures(ctx, r, failure.Query{})
	return page{Title: "Failures", Template: "failures", Data: failures}, err
}

func serviceFailuresPage(ctx context.Context, r request) (page, error) {
	s, err := loadServiceSummary(ctx, r)
	if err != nil {
		return page{}, err
	}
	failures, err := loadFailures(ctx, r, failure.Query{Service: s.Name, Logs: true})
	return serviceHeading(r, s, "failures", failures), err
}
