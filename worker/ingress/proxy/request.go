package proxy

import (
	"cmp"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"shoal/api/ingress"
)

const (
	base64URL   = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	invalidPath = "the path is invalid or ambiguous\n"
)

// exchange is one request and its response.
type exchange struct {
	proxy     *Proxy
	index     *index // nil once the request is forwarded, so that streams do not keep old tables in memory
	w         http.ResponseWriter
	in        *http.Request
	startedAt time.Time
	id        []string  // the value of X-Request-Id, which headers share
	drawnID   [1]string // saves an allocation for id

	peer, client netip.Addr
	trusted      bool // the peer is a trusted proxy
	secure       bool // the client uses HTTPS
	host         string
	path         requestPath
	// taskPath and taskQuery are escaped, and have the route's rewrites.
	taskPath, taskQuery string

	// isLeaving means that the client is connected to a floating address that is about to move.
	isLeaving bool

	maintenance *ingress.Maintenance // of the host, unless it admits the client
	authHeader  http.Header          // of the response that has admitted the request

	route   *route
	upload  io.Reader
	body    *requestBody // of the last attempt
	backend *backend     // that has responded
	status  int
	stream  bool // the response is a WebSocket or an event stream
	// isExcluded means that the traffic policy has refused it.
	isExcluded bool

	sends   sendCounter
	failed  []failedAttempt // since the request was last held
	latency time.Duration   // of the last attempt
	trial   *trial          // of the last attempt; may be nil

	response   *http.Response
	download   responseBody
	compressed *compressedBody // may be nil
	isCall     bool            // a gRPC call, which is counted when its trailer has arrived
	succeeded  bool            // it was counted as a success when its header arrived

	headerLatency       time.Duration // from its arrival to the response header
	gatewayReason       string        // why the proxy has responded with a server error
	wasHeld, isRecorded bool
}

func (p *Proxy) handle(w http.ResponseWriter, req *http.Request) {
	x := &exchange{proxy: p, index: p.index.Load(), w: w, in: req, startedAt: time.Now(), host: hostName(req.Host)}
	x.assignID()
	if req.URL.Path == ingress.HealthPath {
		x.health()
		return
	}
	x.identifyClient()
	x.isLeaving = x.index.Draining && arrivedAt(req, x.index.Settings.FloatingAddr)
	if x.index.Settings.AccessLog && p.accessLog != nil {
		defer x.log()
	}
	defer x.record()
	if token := x.challengeToken(); token != "" {
		x.respond(http.StatusOK, token+"."+x.index.Thumbprint)
		return
	}
	switch status := x.findRoute(); status {
	case http.StatusOK:
		x.serveRoute()
	case http.StatusNotFound:
		x.respond(status, "no route matches this host and path\n")
	default:
		x.respond(status, invalidPath)
	}
}

func arrivedAt(req *http.Request, addr netip.Addr) bool {
	local, ok := req.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && addr.IsValid() && parseAddr(local.String()) == addr
}

func (x *exchange) health() {
	if x.index.Draining {
		x.respond(http.StatusServiceUnavailable, "draining\n")
		return
	}
	if x.proxy.Isolated() || x.proxy.Excluded() {
		x.respond(http.StatusServiceUnavailable, "this node cannot reach its tasks\n")
		return
	}
	x.respond(http.StatusOK, "ok\n")
}

// identifyClient reads forwarding headers from the right, because a client can write their start.
func (x *exchange) identifyClient() {
	x.peer = parseAddr(x.in.RemoteAddr)
	x.client, x.secure, x.trusted = x.peer, x.in.TLS != nil, x.index.trusts(x.peer)
	if !x.trusted {
		return
	}
	hops := listHeader(x.in.Header, "X-Forwarded-For")
	for i := len(hops) - 1; i >= 0 && x.index.trusts(x.client); i-- {
		x.client = parseAddr(hops[i])
	}
	if schemes := listHeader(x.in.Header, "X-Forwarded-Proto"); len(schemes) > 0 {
		scheme := strings.ToLower(schemes[len(schemes)-1])
		x.secure = scheme == "https" || scheme == "wss"
	}
}

func listHeader(h http.Header, name string) []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(h[name], " "), ",", " "))
}

// challengeToken returns the token of an HTTP-01 challenge that is for the proxy, or "".
func (x *exchange) challengeToken() string {
	token, found := strings.CutPrefix(x.in.URL.Path, ingress.ChallengePath)
	if !found || x.index.Thumbprint == "" || strings.Trim(token, base64URL) != "" {
		return ""
	}
	if h := x.index.hosts[x.host]; h == nil || !h.acme {
		return ""
	}
	return token
}

func (x *exchange) serveRoute() {
	r := x.route
	if !x.admit() {
		return
	}
	if location, status := x.redirectByPattern(); status != 0 {
		x.w.Header().Set("Location", location)
		x.respond(status, "")
		return
	}
	switch {
	case r.Respond != 0:
		x.refuse(r.Respond)
	case r.Redirect != "":
		x.redirect(cmp.Or(r.RedirectCode, http.StatusPermanentRedirect), x.path.merged().replacePrefix(r.Path, r.Redirect))
	case !x.rewritePath():
		x.respond(http.StatusBadRequest, invalidPath)
	case r.Buffer && x.hasFiniteBody():
		x.forwardBuffered()
	default:
		x.forward()
	}
}

// admit applies the restrictions of the route. If it returns false, it has responded.
func (x *exchange) admit() bool {
	r := x.route
	switch {
	case len(r.Allow) > 0 && !contains(r.Allow, x.client):
		x.refuse(http.StatusForbidden)
	case !x.secure && r.TLS != ingress.TLSOff && !r.AllowHTTP:
		authority := net.JoinHostPort(x.host, strconv.Itoa(int(x.index.Settings.PublicPort())))
		x.redirect(http.StatusPermanentRedirect, "https://"+strings.TrimSuffix(authority, ":443")+x.path.escaped)
	case r.clientCA != nil && !x.checkClientCertificate():
	case x.maintenance != nil:
		x.respondInMaintenance()
	case r.RateLimit.Requests > 0 && !x.checkRate():
	case x.isPreflight():
		x.respondToPreflight()
	case r.MaxBody > 0 && x.in.ContentLength > r.MaxBody:
		x.refuse(http.StatusRequestEntityTooLarge)
	case r.users != nil && !x.checkPassword():
	default:
		return r.ForwardAuth.Service == "" || x.askAuthService()
	}
	return false
}

// log leaves out the query, the user and all headers, which can hold credentials.
func (x *exchange) log() {
	var service, task string
	if x.route != nil {
		service = x.route.service
	}
	if x.backend != nil {
		task = x.backend.id
	}
	clip := func(text string) string { return text[:min(len(text), 1024)] }
	x.proxy.accessLog.Info("request", "client", x.client, "method", clip(x.in.Method), "host", clip(x.host), "path", clip(x.loggedPath()),
		"protocol", x.in.Proto, "https", x.secure, "status", x.status, "seconds", time.Since(x.startedAt).Seconds(),
		"service", service, "task", task, "id", x.id[0])
}
