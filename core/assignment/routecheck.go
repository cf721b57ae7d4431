package assignment

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api/ingress"
)

// RouteCheckPath is where a node takes a RouteCheck from a manager. It returns a Response for each request.
const RouteCheckPath = "/rpc/route-check"

// MaxRouteRequests limits the routes of a service whose paths are requested.
const MaxRouteRequests = 8

// RouteCheck asks a node how one of its tasks responds.
type RouteCheck struct {
	TaskID   string         `json:"taskID"`
	Requests []RouteRequest `json:"requests"`
	Timeout  time.Duration  `json:"timeout"`
}

// RouteRequest is a GET request for the path of a route, as a proxy would forward it.
type RouteRequest struct {
	Match    string           `json:"match"` // of the route
	Port     uint16           `json:"port"`
	Protocol ingress.Protocol `json:"protocol,omitempty"`
	Host     string           `json:"host,omitempty"`
	Path     string           `json:"path"`
	Headers  []ingress.Header `json:"headers,omitempty"`
}

// Response is an HTTP status, or one of these constants.
type Response int

const (
	// NoResponse means that a request timed out, or that its connection failed.
	NoResponse Response = -1
	// TruncatedResponse has a good status, but its connection closed before the end of the body.
	TruncatedResponse Response = -2
)

// Works accepts client errors and redirects, because the request has no credentials and its path may not exist.
func (r Response) Works() bool { return r > 0 && r < http.StatusInternalServerError }

// MayBeStarting reports whether programs, or the web servers in front of them, respond like this while they start.
func (r Response) MayBeStarting() bool {
	return r == NoResponse || r == http.StatusBadGateway || r == http.StatusServiceUnavailable || r == http.StatusGatewayTimeout
}

// Describe says what the request has got.
func (r RouteRequest) Describe(got Response) string {
	if got == NoResponse {
		return fmt.Sprintf("GET %s%s gets no response", r.Host, r.Path)
	}
	if got == TruncatedResponse {
		return fmt.Sprintf("GET %s%s gets a truncated response", r.Host, r.Path)
	}
	return fmt.Sprintf("GET %s%s gets the status %d", r.Host, r.Path, got)
}

// RouteRequests returns the requests for the routes that accept GET and have a port check.
func RouteRequests(routes []ingress.Route) (requests []RouteRequest) {
	for _, r := range routes {
		acceptsGet := r.Method == "" || r.Method == http.MethodGet
		if len(requests) == MaxRouteRequests || !acceptsGet || r.Preview || !hasPortCheck(routes, r.Port) {
			continue
		}
		requests = append(requests, requestFor(r))
	}
	return requests
}

func requestFor(r ingress.Route) RouteRequest {
	const client = "192.0.2.1" // reserved for documentation
	scheme := "https"
	port := "443"
	if r.TLS == ingress.TLSOff {
		scheme = "http"
		port = "80"
	}
	host := strings.Replace(r.Host, "*", "www", 1)
	if r.Host == ingress.AnyHost {
		host = ""
	}
	forwarded := []ingress.Header{
		{Name: "X-Forwarded-Proto", Value: scheme},
		{Name: "X-Forwarded-Host", Value: host},
		{Name: "X-Forwarded-Port", Value: port},
		{Name: "X-Forwarded-For", Value: client},
		{Name: "X-Real-Ip", Value: client},
	}
	return RouteRequest{
		Match: r.Match(), Port: r.Port, Protocol: r.Protocol, Host: host, Path: cmp.Or(r.Rewrite, r.Path, "/"),
		Headers: slices.Concat(forwarded, r.Headers, r.SetHeaders, r.AddHeaders),
	}
}

// Expectation names the routes on which starting tasks must respond before they are ready.
type Expectation struct {
	// Matches are for the new tasks of an update, from Revision on; 0: there is none.
	Revision uint64   `json:"revision,omitempty"`
	Matches  []string `json:"matches,omitempty"`
	// WarmUp are the routes on which a 503 delays any task for a limited time.
	WarmUp []string `json:"warmUp,omitempty"`
}

// ExpectedRequests returns the requests that a starting task of a revision must serve. nil means that it keeps
// those that it has, so that a rollback or another update does not make a rejected task ready.
func (s Service) ExpectedRequests(revision uint64) []RouteRequest {
	isOfUpdate := s.Expected != nil && s.Expected.Revision != 0 && revision >= s.Expected.Revision
	if !isOfUpdate {
		return nil
	}
	return s.requestsFor(s.Expected.Matches)
}

// WarmUpRequests returns the requests to which a starting task may respond with 503 to say that it is not ready.
func (s Service) WarmUpRequests() []RouteRequest {
	if s.Expected == nil {
		return nil
	}
	return s.requestsFor(s.Expected.WarmUp)
}

func (s Service) requestsFor(matches []string) []RouteRequest {
	requests := []RouteRequest{}
	if len(matches) == 0 {
		return requests
	}
	for _, r := range RouteRequests(s.Routes) {
		if slices.Contains(matches, r.Match) {
			requests = append(requests, r)
		}
	}
	return requests
}
