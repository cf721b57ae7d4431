package assignment

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"shoal/api/ingress"
)

// RouteCheckPath is where a node takes a RouteCheck from a manager. It returns a Response for each request or port.
const RouteCheckPath = "/rpc/route-check"

// RouteCheckName is the user agent of the cluster's own requests, and their user behind a login.
const RouteCheckName = "shoal-port-check"

// MaxRouteRequests limits the routes of a service whose paths are requested.
const MaxRouteRequests = 8

// RouteCheck asks a node how one of its tasks responds.
type RouteCheck struct {
	TaskID   string         `json:"taskID"`
	Requests []RouteRequest `json:"requests"`
	Timeout  time.Duration  `json:"timeout"`
	// Ports replace Requests. The response is Listening or NoResponse, and the node makes no connection.
	Ports []uint16 `json:"ports,omitempty"`
}

// RouteRequest is a GET request for the path of a route, as a proxy would forward it.
type RouteRequest struct {
	Match    string           `json:"match"` // of the route
	Port     uint16           `json:"port"`
	Protocol ingress.Protocol `json:"protocol,omitempty"`
	Host     string           `json:"host,omitempty"`
	Path     string           `json:"path"`
	Headers  []ingress.Header `json:"headers,omitempty"`
	// Scope is nil if the targets of redirects cannot be mapped to paths of the task.
	Scope *RouteScope `json:"scope,omitempty"`
	// HasLogin means that the route authenticates visitors, so the application may refuse the request's made-up user.
	HasLogin bool `json:"hasLogin,omitempty"`
	// MustExist means that the previous version has responded with a 2xx status.
	MustExist bool `json:"mustExist,omitempty"`
}

// RouteScope has the URLs of a route as visitors see them. Redirects are followed within it.
type RouteScope struct {
	Host   string `json:"host"` // of the route, so it may be a wildcard
	Prefix string `json:"prefix,omitempty"`
	Exact  bool   `json:"exact,omitempty"`
	Secure bool   `json:"secure,omitempty"`
}

// Accepts reports whether a version that responds like this is fit for visitors.
func (r RouteRequest) Accepts(got Response) bool {
	isGone := got == http.StatusNotFound || got == http.StatusForbidden && !r.HasLogin
	return got.Works() && (!isGone || !r.MustExist)
}

// Response is an HTTP status, or one of these constants.
type Response int

const (
	// NoResponse means that a request timed out, or that its connection failed.
	NoResponse Response = -1
	// TruncatedResponse has a good status, but its connection closed before the end of the body.
	TruncatedResponse Response = -2
	// RedirectLoop means that the redirects within a route do not end.
	RedirectLoop Response = -3
	// Listening is the response for an open port.
	Listening Response = http.StatusOK
)

// Works accepts client errors and redirects, because the request has no credentials and its path may not exist.
func (r Response) Works() bool { return r > 0 && r < http.StatusInternalServerError }

// Succeeds reports whether r is a 2xx status.
func (r Response) Succeeds() bool { return r >= http.StatusOK && r < http.StatusMultipleChoices }

// MayBeStarting reports whether programs, or the web servers in front of them, respond like this while they start.
func (r Response) MayBeStarting() bool {
	return r == NoResponse || r == http.StatusBadGateway || r == http.StatusServiceUnavailable || r == http.StatusGatewayTimeout
}

// Describe says what the request has got.
func (r RouteRequest) Describe(got Response) string {
	outcome, isSpecial := map[Response]string{
		NoResponse:        "gets no response",
		TruncatedResponse: "gets a truncated response",
		RedirectLoop:      "is redirected in a loop",
	}[got]
	if !isSpecial {
		outcome = fmt.Sprintf("gets the status %d", got)
	}
	return fmt.Sprintf("GET %s%s %s", r.Host, r.Path, outcome)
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
	if prefix := strings.TrimSuffix(r.Path, "/"); r.Rewrite == "/" && prefix != "" {
		forwarded = append(forwarded, ingress.Header{Name: "X-Forwarded-Prefix", Value: (&url.URL{Path: prefix}).EscapedPath()})
	}
	request := RouteRequest{
		Match: r.Match(), Port: r.Port, Protocol: r.Protocol, Host: host, Path: cmp.Or(r.Rewrite, r.Path, "/"),
		Headers:  slices.Concat(forwarded, r.Headers, r.SetHeaders, r.AddHeaders, loginHeaders(r)),
		HasLogin: r.Authenticates(),
	}
	if len(r.RewritePatterns)+len(r.RedirectPatterns) == 0 {
		request.Scope = &RouteScope{Host: r.Host, Prefix: r.Path, Exact: r.Exact, Secure: r.TLS != ingress.TLSOff}
	}
	return request
}

// loginHeaders stand in for those that every visitor has after the login of a route.
func loginHeaders(r ingress.Route) (headers []ingress.Header) {
	for _, name := range r.AuthHeaders {
		value := RouteCheckName
		if strings.Contains(strings.ToLower(name), "mail") {
			value += "@shoal.invalid"
		}
		headers = append(headers, ingress.Header{Name: name, Value: value})
	}
	if r.ClientCA != "" {
		headers = append(headers, ingress.Header{Name: "X-Forwarded-Client-Subject", Value: "CN=" + RouteCheckName})
	}
	return headers
}

// Expectation names the routes on which starting tasks must respond before they are ready.
type Expectation struct {
	// Matches are for the new tasks of an update, from Revision on; 0: there is none.
	Revision uint64   `json:"revision,omitempty"`
	Matches  []string `json:"matches,omitempty"`
	// Found are the Matches on which the previous version has responded with a 2xx status.
	Found []string `json:"found,omitempty"`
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
	return RequireFound(s.requestsFor(s.Expected.Matches), s.Expected.Found)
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

// RequireFound sets MustExist in the requests whose Match is among found, and returns them.
func RequireFound(requests []RouteRequest, found []string) []RouteRequest {
	for i, r := range requests {
		requests[i].MustExist = slices.Contains(found, r.Match)
	}
	return requests
}
