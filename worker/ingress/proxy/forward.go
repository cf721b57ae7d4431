package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"shoal/api/ingress"
	"shoal/api/usage"
)

const (
	maxAttempts = 8  // tasks that one request tries to connect to
	maxSends    = 3  // times that tasks receive it; the request may be what crashes them
	maxPicks    = 64 // includes withdrawn tasks, which are not attempts

	statusClientClosed = 499 // as in nginx's logs
)

var errNoTask = errors.New("no task is serving")

func (x *exchange) forward() {
	x.index = nil
	x.route.pool.addInFlight(1)
	defer x.end()
	reverse := httputil.ReverseProxy{
		Rewrite: x.rewrite, Transport: x, ModifyResponse: x.modifyResponse, ErrorHandler: x.fail,
		BufferPool: &x.proxy.buffers, ErrorLog: x.proxy.server.ErrorLog,
	}
	reverse.ServeHTTP(x.w, withUnclosableBody(x.in))
	if x.uploading() {
		closeGracefully(x.w)
	}
}

// withUnclosableBody keeps ReverseProxy from closing an upload when it returns. In HTTP/1 that waits for the client,
// so a silent one would not learn that its task has responded or gone. See requestBody.Close.
func withUnclosableBody(in *http.Request) *http.Request {
	if in.ContentLength == 0 {
		return in
	}
	out := *in
	out.Body = io.NopCloser(in.Body)
	return &out
}

// end counts a request that was in flight, and releases its task.
func (x *exchange) end() {
	if x.response != nil {
		x.countEnd()
	}
	x.countForRoute()
	if x.backend != nil {
		x.backend.active.Add(-1)
	}
	if x.backend != nil && !x.stream {
		x.backend.endOrdinary()
	}
	x.route.pool.addInFlight(-1)
	x.proxy.compressor.release(x.compressed)
}

// uploading reports whether an HTTP/1 client is still sending its request.
func (x *exchange) uploading() bool {
	return x.in.ProtoMajor == 1 && x.body != nil && !x.body.complete.Load()
}

// closeGracefully gives the client time to read the response before its unread upload resets the
// connection. The only way to ask net/http for that is to exceed a body limit.
func closeGracefully(w http.ResponseWriter) {
	_, _ = io.Copy(io.Discard, http.MaxBytesReader(w, io.NopCloser(strings.NewReader(" ")), 0))
}

func (x *exchange) rewrite(req *httputil.ProxyRequest) {
	r, out := x.route, req.Out
	x.setForwarded(out.Header)
	// ReverseProxy has dropped the query parameters that Go cannot parse.
	*out.URL = url.URL{Scheme: "http", RawPath: x.taskPath, RawQuery: x.taskQuery, ForceQuery: x.in.URL.ForceQuery}
	out.URL.Path, _ = url.PathUnescape(out.URL.RawPath)
	if prefix := strings.TrimSuffix(r.Path, "/"); r.Rewrite == "/" && prefix != "" {
		out.Header.Set("X-Forwarded-Prefix", out.Header.Get("X-Forwarded-Prefix")+escapePath(prefix))
	}
	// After an upgrade to HTTP/2, further requests would reach the task without being matched.
	if strings.Contains(strings.ToLower(out.Header.Get("Upgrade")), "h2") {
		out.Header.Del("Upgrade")
		out.Header.Del("Connection")
	}
	out.Header.Del("Host") // HTTP/2 allows one beside :authority
	setHeaders(out.Header, r.SetHeaders)
	addHeaders(out.Header, r.AddHeaders)
	x.copyAuthHeaders(out.Header)
	out.Host = cmp.Or(out.Header.Get("Host"), out.Host)
	if out.Body != nil {
		x.upload = out.Body
		if r.MaxBody > 0 {
			x.upload = http.MaxBytesReader(nil, out.Body, r.MaxBody)
		}
		_ = http.NewResponseController(x.w).EnableFullDuplex()
	}
}

func (x *exchange) setForwarded(h http.Header) {
	for name := range h {
		alias := cgiAlias(name)
		if (!x.trusted || alias != name) && (strings.HasPrefix(alias, "X-Forwarded-") || alias == "X-Real-Ip" || alias == requestIDHeader) {
			delete(h, name)
		}
	}
	h[requestIDHeader] = x.id
	scheme, port := "http", "80"
	if x.secure {
		scheme, port = "https", "443"
	}
	client, host := x.peer.String(), x.in.Host
	hops := client
	if x.trusted {
		hops = strings.Join(append(listHeader(x.in.Header, "X-Forwarded-For"), hops), ", ")
		host = cmp.Or(x.in.Header.Get("X-Forwarded-Host"), host)
		h["Forwarded"] = x.in.Header["Forwarded"]
		client = "unknown"
		if x.client.IsValid() {
			client = x.client.String()
		}
	}
	h["X-Forwarded-For"], h["X-Real-Ip"] = []string{hops}, []string{client}
	h["X-Forwarded-Host"], h["X-Forwarded-Proto"] = []string{host}, []string{scheme}
	h["X-Forwarded-Port"] = []string{cmp.Or(h.Get("X-Forwarded-Port"), (&url.URL{Host: host}).Port(), port)}
	if x.route.clientCA != nil {
		h[clientSubjectHeader] = []string{clientSubject(x.in.TLS)}
	}
}

// cgiAlias returns the name that CGI and its descendants take a header for. They read an underscore as a hyphen.
func cgiAlias(name string) string {
	if !strings.Contains(name, "_") {
		return name
	}
	return http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-"))
}

// RoundTrip sends the request and counts its outcome.
func (x *exchange) RoundTrip(out *http.Request) (*http.Response, error) {
	res, err := x.send(x.sends.watch(out))
	x.count(res)
	if x.stream {
		x.route.outcomes.add(false) // it may stay open for days
	}
	return res, err
}

// tryTasks also reports whether a serving task may have received the request, or it must not be sent again.
func (x *exchange) tryTasks(out *http.Request) (res *http.Response, isFinal bool, err error) {
	r := x.route
	key := transportKey{protocol: r.Protocol, timeout: r.Timeout, upgrade: len(out.Header["Upgrade"]) > 0}
	var tried []*backend
	c := r.choice(x.in)
	for picks := 0; picks < maxPicks && len(tried) < maxAttempts; picks++ {
		c.isLastSend = x.sends.remaining() == 1
		b := r.pool.pick(c, tried, time.Now())
		if b == nil {
			break
		}
		x.trial = r.pool.beginTrial(b, c)
		res, err = x.try(b, key, out)
		if err == nil {
			return res, true, nil
		}
		attempt := x.noteFailure(b, err)
		switch {
		case x.sends.remaining() <= 0, attempt.sent && (!repeatable(out) || isTimeout(err)):
			return nil, true, err
		case attempt.withdrawn: // it may be picked again if the switch is reversed
		case attempt.sent:
			tried = append(tried, b)
			isFinal = true
		default:
			tried = append(tried, b)
			r.pool.eject(b, r.Port, err, time.Now())
		}
		tried = slices.DeleteFunc(tried, func(b *backend) bool { return !b.serving.Load() })
		out = out.Clone(out.Context()) // the transport may still read the old one
	}
	return nil, isFinal, cmp.Or(err, errNoTask)
}

func (x *exchange) try(b *backend, key transportKey, out *http.Request) (*http.Response, error) {
	res, err := x.tryPort(b, x.route.Port, key, out)
	if x.route.formerPort != 0 && errors.Is(err, syscall.ECONNREFUSED) {
		res, err = x.tryPort(b, x.route.formerPort, key, out.Clone(out.Context()))
	}
	if err != nil {
		b.active.Add(-1)
		b.endOrdinary()
		x.route.pool.closeTrial(x.trial, x.trialResult())
		return nil, err
	}
	x.backend = b
	x.response = res
	x.stream = isStream(res)
	if x.stream {
		x.route.pool.closeTrial(x.trial, usage.Trial{}) // it cannot hang, but may still break off
		b.endOrdinary()
	}
	x.route.pool.reached(b, x.route.Port)
	return res, nil
}

func (x *exchange) tryPort(b *backend, port uint16, key transportKey, out *http.Request) (*http.Response, error) {
	out.URL.Host = netip.AddrPortFrom(b.addr, port).String()
	if key.protocol == ingress.HTTPS { // the transport keeps connections by this name, and dialTLS sends it
		out.URL.Scheme = "https"
		out.URL.Host = net.JoinHostPort(cmp.Or(hostName(out.Host), b.addr.String()), strconv.Itoa(int(port)))
	}
	if x.upload != nil {
		x.body = &requestBody{reader: x.upload, in: x.in}
		out.Body = x.body
	}
	sentAt := time.Now()
	stall := watchForStall(b, x.route.outcomes)
	res, err := b.transport(key).RoundTrip(out)
	stall.end()
	x.latency = b.latency(sentAt)
	if err == nil && !isValidStatus(res.StatusCode, key.upgrade) {
		err = errors.Join(fmt.Errorf("unexpected status %d", res.StatusCode), res.Body.Close())
	}
	if err != nil {
		x.sends.fail()
		return nil, err
	}
	return res, nil
}

// isValidStatus refuses what http.Transport accepts, but ReverseProxy panics on, or leaves the connection open for.
func isValidStatus(status int, asksForUpgrade bool) bool {
	return status >= http.StatusOK || status == http.StatusSwitchingProtocols && asksForUpgrade
}

func isTimeout(err error) bool {
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout()
}

func repeatable(req *http.Request) bool {
	safe := slices.Contains([]string{http.MethodGet, http.MethodHead, http.MethodOptions}, req.Method)
	return safe && req.Body == nil && req.Context().Err() == nil
}

func (x *exchange) modifyResponse(res *http.Response) error {
	if conn, ok := res.Body.(io.ReadWriteCloser); ok && res.StatusCode == http.StatusSwitchingProtocols {
		res.Body = upgradedConn{conn}
	} else {
		x.download = responseBody{ReadCloser: res.Body, exchange: x}
		res.Body = &x.download
		x.replaceErrorPage(res)
		x.compress(res)
	}
	x.finishHeader(res.StatusCode, res.Header)
	if x.stream {
		x.record() // it may stay open for days
	}
	if r := x.route; r.Sticky && r.cookie(x.in) != x.backend.cookie {
		cookie := http.Cookie{
			Name: r.pool.cookieName, Value: x.backend.cookie, Path: "/", HttpOnly: true, Secure: x.secure, SameSite: http.SameSiteLaxMode,
		}
		res.Header.Add("Set-Cookie", cookie.String())
	}
	if res.Header["Content-Type"] == nil {
		x.w.Header()["Content-Type"] = nil // or net/http guesses one
	}
	return nil
}

// fail does not quote the error, which has addresses of the cluster.
func (x *exchange) fail(_ http.ResponseWriter, _ *http.Request, err error) {
	switch {
	case x.in.Context().Err() != nil:
		x.refuse(statusClientClosed)
	case x.body != nil && x.body.failure.Load() != 0:
		x.refuse(int(x.body.failure.Load()))
	default:
		x.isExcluded = errors.Is(err, errNoTask) && x.route.pool.refuseExcluded(time.Now())
		x.gatewayReason = gatewayReason(err)
		x.refuse(gatewayStatus(err))
	}
}

// gatewayStatus returns the status for a request to a task that has failed.
func gatewayStatus(err error) int {
	switch {
	case errors.Is(err, errNoTask):
		return http.StatusServiceUnavailable
	case isTimeout(err):
		return http.StatusGatewayTimeout
	}
	return http.StatusBadGateway
}

// requestBody is the upload in one attempt. Closing it unread leaves the upload for the next task.
type requestBody struct {
	reader                    io.Reader
	in                        *http.Request
	started, closed, complete atomic.Bool
	failure                   atomic.Int32 // the status for an error of the client
}

func (b *requestBody) Read(p []byte) (int, error) {
	b.started.Store(true)
	if b.closed.Load() {
		return 0, http.ErrBodyReadAfterClose
	}
	n, err := b.reader.Read(p)
	switch {
	case err == nil:
	case errors.Is(err, io.EOF):
		b.complete.Store(true)
	case errors.As(err, new(*http.MaxBytesError)):
		b.failure.Store(http.StatusRequestEntityTooLarge)
	case !b.closed.Load():
		b.failure.Store(http.StatusBadRequest)
	}
	return n, err
}

// Close interrupts Read. The HTTP/2 transport waits for that, so a silent gRPC client would not see its stream end.
func (b *requestBody) Close() error {
	b.closed.Store(true)
	if b.started.Load() && b.in.ProtoMajor == 2 { // in HTTP/1, Close waits for Read
		return b.in.Body.Close()
	}
	return nil
}
