package proxy

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/api/ingress"
)

const htmlType = "text/html; charset=utf-8"

func (x *exchange) redirect(status int, location string) {
	x.w.Header().Set("Location", x.withQuery(location))
	x.respond(status, "")
}

func (x *exchange) withQuery(path string) string {
	if x.in.URL.RawQuery == "" {
		return path
	}
	return path + "?" + x.in.URL.RawQuery
}

func (x *exchange) refuse(status int) { x.respond(status, http.StatusText(status)+"\n") }

func (x *exchange) respondInMaintenance() {
	x.w.Header().Set("Retry-After", "60")
	x.w.Header().Set("Cache-Control", "no-store")
	x.respond(http.StatusServiceUnavailable, "This site is down for maintenance. Please try again later.\n")
}

// respond sends a response of the proxy's own. An error page of the route replaces its text.
func (x *exchange) respond(status int, text string) {
	h := x.w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	if page := x.errorPage(status); page != nil {
		h.Set("Content-Type", htmlType)
		text = string(page)
	}
	x.finishHeader(status, h)
	x.w.WriteHeader(status)
	fmt.Fprint(x.w, text)
}

// errorPage returns nil if the route has none for the status.
func (x *exchange) errorPage(status int) []byte {
	if x.route == nil || x.route.pages == nil || status < http.StatusBadRequest {
		return nil
	}
	return x.route.pages[x.route.ErrorPage(status, x.maintenance != nil && status == http.StatusServiceUnavailable)]
}

// replaceErrorPage leaves the errors of a task to clients that do not ask for HTML, because programs read them.
func (x *exchange) replaceErrorPage(res *http.Response) {
	page := x.errorPage(res.StatusCode)
	if page == nil || !strings.Contains(x.in.Header.Get("Accept"), "text/html") {
		return
	}
	res.Body.Close()
	res.Body = io.NopCloser(bytes.NewReader(page))
	res.ContentLength = int64(len(page))
	res.Trailer = nil
	for _, name := range []string{"Content-Encoding", "Content-Security-Policy", "Content-Disposition", "Etag", "Last-Modified"} {
		delete(res.Header, name)
	}
	res.Header.Set("Content-Type", htmlType)
	res.Header.Set("Content-Length", strconv.Itoa(len(page)))
}

// finishHeader completes every response.
func (x *exchange) finishHeader(status int, h http.Header) {
	x.returnID(h)
	if x.route != nil && x.status == 0 {
		x.addCORS(h)
		setHeaders(h, x.route.ResponseHeaders)
		addHeaders(h, x.route.AddResponseHeaders)
		for _, cookie := range x.authHeader["Set-Cookie"] { // such as a renewed session
			h.Add("Set-Cookie", cookie)
		}
	}
	x.status = status
	x.headerLatency = time.Since(x.startedAt)
	// To reuse an HTTP/1 connection, net/http would discard the rest of the upload, which the task may still want.
	mustReconnect := x.uploading() || x.isLeaving || x.proxy.closing.Err() != nil
	if status != http.StatusSwitchingProtocols && mustReconnect {
		h.Set("Connection", "close") // GOAWAY in HTTP/2
	}
}

func setHeaders(h http.Header, changes []ingress.Header) {
	for _, change := range changes {
		delete(h, change.Name)
	}
	addHeaders(h, changes)
}

func addHeaders(h http.Header, values []ingress.Header) {
	for _, added := range values {
		if added.Value != "" {
			h.Add(added.Name, added.Value)
		}
	}
}
