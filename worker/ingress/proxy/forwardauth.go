package proxy

import (
	"cmp"
	"context"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"shoal/api/ingress"
)

const (
	authTimeout = 30 * time.Second // includes the response's body
	// maxAuthDrain is how much of an admitting response is read, so that its connection can be used again.
	maxAuthDrain = 64 << 10
)

// authRoute returns a route to the tasks of an authentication service, or nil if the proxy may not use that port.
func (ix *index) authRoute(auth ingress.AuthService) *route {
	i := slices.IndexFunc(ix.services, func(s Service) bool {
		return len(s.Routes)+len(s.AuthPorts) > 0 && strings.EqualFold(s.Name, auth.Service)
	})
	if i < 0 {
		return nil
	}
	s := &ix.services[i]
	target, found := auth.Target(s.Routes)
	if !found && !slices.Contains(s.AuthPorts, auth.Port) {
		return nil
	}
	return &route{
		Route:   &ingress.Route{Port: cmp.Or(target.Port, auth.Port), Protocol: target.Protocol, Timeout: authTimeout},
		service: s.Name, pool: ix.pools[s.ID], outcomes: &routeOutcomes{}, formerPort: s.FormerPorts[target.Match()],
	}
}

// askAuthService reports whether the route's authentication service admits the request, and otherwise responds.
func (x *exchange) askAuthService() bool {
	ctx, cancel := context.WithTimeout(x.in.Context(), authTimeout)
	defer cancel()
	out, err := x.authRequest(ctx)
	if err != nil || x.route.auth == nil {
		x.failAuth(errNoTask)
		return false
	}
	call := &exchange{proxy: x.proxy, in: x.in, host: x.host, route: x.route.auth, startedAt: time.Now()}
	call.route.pool.addInFlight(1)
	defer call.end()
	res, err := call.RoundTrip(out)
	if err != nil {
		x.failAuth(err)
		return false
	}
	defer res.Body.Close()
	switch status := res.StatusCode; {
	case status/100 == 2:
		_, _ = io.CopyN(io.Discard, res.Body, maxAuthDrain)
		x.authHeader = res.Header
		return true
	case status == http.StatusUnauthorized && x.route.AuthSignIn != "":
		x.authHeader = res.Header
		x.w.Header().Set("Location", x.signInURL())
		x.respond(http.StatusFound, "")
	case status/100 == 3, status/100 == 4:
		x.relay(res)
	default:
		x.failAuth(nil)
	}
	return false
}

// authRequest describes the request in the headers that Traefik and ingress-nginx send.
func (x *exchange) authRequest(ctx context.Context) (*http.Request, error) {
	out, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://auth"+cmp.Or(x.route.ForwardAuth.Path, "/"), nil)
	if err != nil {
		return nil, err
	}
	h := x.in.Header.Clone()
	deleteHopHeaders(h)
	deleteHeaders(h, []string{"Content-Length", "Expect", "Host", "Forwarded", "X-Original-Url", "X-Original-Uri", "X-Original-Method"})
	deleteHeaders(h, x.route.AuthHeaders)
	x.setForwarded(h)
	h.Set("X-Forwarded-Host", x.authority())
	h.Set("X-Forwarded-Method", x.in.Method)
	h.Set("X-Forwarded-Uri", x.withQuery(decodeUnreserved(x.path.escaped)))
	h.Set("X-Original-Method", x.in.Method)
	h.Set("X-Original-Url", x.url())
	h.Set("User-Agent", x.in.UserAgent()) // an empty one suppresses Go's
	out.Header = h
	out.Host = x.authority()
	return out, nil
}

// failAuth counts for the route, whose visitors cannot reach it.
func (x *exchange) failAuth(err error) {
	if x.in.Context().Err() != nil {
		x.refuse(statusClientClosed)
		return
	}
	x.gatewayReason = "the authentication service failed"
	x.refuse(gatewayStatus(err))
	x.route.outcomes.add(true)
}

func (x *exchange) signInURL() string {
	separator := "?"
	if strings.Contains(x.route.AuthSignIn, "?") {
		separator = "&"
	}
	return x.route.AuthSignIn + separator + "rd=" + url.QueryEscape(x.url())
}

// relay sends a refusal to the client, such as a redirect to a login page.
func (x *exchange) relay(res *http.Response) {
	deleteHopHeaders(res.Header)
	h := x.w.Header()
	maps.Copy(h, res.Header)
	x.finishHeader(res.StatusCode, h)
	x.w.WriteHeader(res.StatusCode)
	_, _ = io.Copy(x.w, res.Body) // the status has been sent
}

// copyAuthHeaders replaces whatever the client has sent under these names.
func (x *exchange) copyAuthHeaders(h http.Header) {
	deleteHeaders(h, x.route.AuthHeaders)
	for _, name := range x.route.AuthHeaders {
		if values := x.authHeader[name]; len(values) > 0 {
			h[name] = values
		}
	}
}

// deleteHeaders also deletes those that CGI would take for one of the canonical names.
func deleteHeaders(h http.Header, names []string) {
	for _, name := range names {
		maps.DeleteFunc(h, func(other string, _ []string) bool { return cgiAlias(other) == cgiAlias(name) })
	}
}

func deleteHopHeaders(h http.Header) {
	standard := []string{"Connection", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade", "Http2-Settings"}
	for _, name := range append(listHeader(h, "Connection"), standard...) {
		h.Del(name)
	}
}
