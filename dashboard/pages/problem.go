package pages

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/client"
	"shoal/internal/net/httperr"
)

// statusTimeout limits the call that explains an outage.
const statusTimeout = 2 * time.Second

const statusAdvice = "Run `shoal status` to see which managers are unreachable."

// problem is an error as users see it.
type problem struct {
	Status                int
	Title, Detail, Advice string
}

func (p problem) page() page {
	return page{Title: p.Title, Template: "problem", Data: p, Fixed: p.Status == http.StatusForbidden}
}

var errorPrefixes = regexp.MustCompile(`^Error response from daemon: |rpc error: code = \w+ desc = `)

// PlainMessage removes the prefixes that Docker's client and Swarm's API add to errors.
func PlainMessage(text string) string {
	return strings.TrimSpace(errorPrefixes.ReplaceAllString(text, ""))
}

func problemOf(err error) problem {
	detail := PlainMessage(err.Error())
	switch {
	case errdefs.IsPermissionDenied(err):
		detail = strings.TrimPrefix(detail, "permission denied: ")
		advice := "Ask an administrator for a token with more rights."
		if strings.Contains(detail, "ask an admin") {
			advice = ""
		}
		return problem{http.StatusForbidden, "Permission denied", detail, advice}
	case errdefs.IsUnauthorized(err):
		return problem{http.StatusForbidden, "Your credential is no longer valid", detail, "Log out, and log in with a new token."}
	case errdefs.IsNotFound(err):
		return problem{http.StatusNotFound, "Not found", detail, "It may have been removed, or be outside your stacks."}
	case strings.Contains(detail, "does not have a leader"): // Swarm's error has no kind
		return noLeader("More than half of the managers must be online.")
	case errors.Is(err, context.DeadlineExceeded):
		return problem{http.StatusGatewayTimeout, "The cluster is not responding", "The request timed out.", statusAdvice}
	case client.IsConnectionFailed(err):
		return problem{http.StatusBadGateway, "The daemon is unreachable", detail, "Check that `shoal daemon` is running."}
	case errdefs.IsUnavailable(err):
		return problem{http.StatusServiceUnavailable, "The cluster is unavailable", detail, ""}
	}
	return problem{httperr.Status(err), "The request failed", detail, ""}
}

func noLeader(advice string) problem {
	if !strings.Contains(advice, "shoal status") {
		advice = strings.TrimSpace(advice + " " + statusAdvice)
	}
	return problem{
		http.StatusServiceUnavailable, "The cluster has no leader",
		"Changes are rejected and tasks are not rescheduled. Each node restarts its own where that is safe; services with failover stop.", advice,
	}
}

// diagnose also asks the daemon whether it has a leader, because a request that waits for
// one only times out.
func diagnose(r request, err error) problem {
	p := problemOf(err)
	if p.Status != http.StatusServiceUnavailable && p.Status != http.StatusGatewayTimeout {
		return p
	}
	ctx, cancel := context.WithTimeout(r.Context(), statusTimeout)
	defer cancel()
	findings, _ := r.Client.Status(ctx) // without it, the original error is reported
	for _, f := range findings {
		if f.Check == "leader" && f.Level == api.Bad {
			return noLeader(sentence(f.Remedy))
		}
	}
	return p
}
