package proxy

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"shoal/api/ingress"
)

func (x *exchange) isPreflight() bool {
	if x.in.Method != http.MethodOptions || len(x.route.CORS.Origins) == 0 {
		return false
	}
	return x.in.Header.Get("Origin") != "" && x.in.Header.Get("Access-Control-Request-Method") != ""
}

// respondToPreflight comes before authentication, because browsers send no credentials with it.
func (x *exchange) respondToPreflight() {
	c := x.route.CORS
	h := x.w.Header()
	if x.allowedOrigin() != "" {
		// Browsers do not take * as a wildcard in a request with credentials.
		setList(h, "Access-Control-Allow-Methods", c.Methods, x.in.Header.Get("Access-Control-Request-Method"))
		setList(h, "Access-Control-Allow-Headers", c.Headers, x.in.Header.Get("Access-Control-Request-Headers"))
		if c.MaxAge > 0 {
			h.Set("Access-Control-Max-Age", strconv.Itoa(int(c.MaxAge.Seconds())))
		}
	}
	h.Add("Vary", "Access-Control-Request-Method, Access-Control-Request-Headers")
	x.respond(http.StatusNoContent, "")
}

// setList sets a header to values, or to all if they have "*".
func setList(h http.Header, name string, values []string, all string) {
	text := strings.Join(values, ", ")
	if slices.Contains(values, "*") {
		text = all
	}
	if text != "" {
		h.Set(name, text)
	}
}

func (x *exchange) addCORS(h http.Header) {
	c := &x.route.CORS
	if len(c.Origins) == 0 {
		return
	}
	h.Add("Vary", "Origin")
	origin := x.allowedOrigin()
	if origin == "" {
		return
	}
	h.Set("Access-Control-Allow-Origin", origin)
	if c.Credentials {
		h.Set("Access-Control-Allow-Credentials", "true")
	}
	setList(h, "Access-Control-Expose-Headers", c.ExposeHeaders, "*")
}

// allowedOrigin returns the value of Access-Control-Allow-Origin, or "".
func (x *exchange) allowedOrigin() string {
	origins := x.route.CORS.Origins
	origin := x.in.Header.Get("Origin")
	scheme, host, _ := strings.Cut(origin, "://")
	switch {
	case slices.Contains(origins, "*"):
		return "*"
	case slices.Contains(origins, origin), slices.Contains(origins, scheme+"://"+ingress.Wildcard(host)):
		return origin
	}
	return ""
}
