package traefik

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"shoal/internal/text/traefiklabel"
)

func (m *middleware) headers() {
	m.supports("customrequestheaders customresponseheaders addvaryheader hostsproxyheaders sslproxyheaders sslredirect " +
		"accesscontrolallowcredentials accesscontrolallowheaders accesscontrolallowmethods accesscontrolalloworiginlist " +
		"accesscontrolexposeheaders accesscontrolmaxage stsseconds stsincludesubdomains stspreload forcestsheader " +
		"framedeny customframeoptionsvalue contenttypenosniff browserxssfilter custombrowserxssvalue " +
		"contentsecuritypolicy contentsecuritypolicyreportonly referrerpolicy permissionspolicy featurepolicy")
	for _, key := range slices.Sorted(maps.Keys(m.options)) {
		if name, found := strings.CutPrefix(key, "customrequestheaders."); found {
			m.set("set_header", name+":"+m.options[key])
		}
		if name, found := strings.CutPrefix(key, "customresponseheaders."); found {
			m.set("response_header", name+":"+m.options[key])
		}
	}
	m.securityHeaders()
	m.cors()
}

// when returns text if a key is true.
func (o options) when(key, text string) string {
	if traefiklabel.IsTrue(o[key]) {
		return text
	}
	return ""
}

func (m *middleware) securityHeaders() {
	o := m.options
	values := map[string]string{
		"X-Frame-Options":                     cmp.Or(o["customframeoptionsvalue"], o.when("framedeny", "DENY")),
		"X-Content-Type-Options":              o.when("contenttypenosniff", "nosniff"),
		"X-Xss-Protection":                    cmp.Or(o["custombrowserxssvalue"], o.when("browserxssfilter", "1; mode=block")),
		"Content-Security-Policy":             o["contentsecuritypolicy"],
		"Content-Security-Policy-Report-Only": o["contentsecuritypolicyreportonly"],
		"Referrer-Policy":                     o["referrerpolicy"],
		"Permissions-Policy":                  o["permissionspolicy"],
		"Feature-Policy":                      o["featurepolicy"],
	}
	if seconds := o["stsseconds"]; seconds != "" && seconds != "0" {
		values["Strict-Transport-Security"] = "max-age=" + seconds + o.when("stsincludesubdomains", "; includeSubDomains") + o.when("stspreload", "; preload")
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		_, isCustom := o["customresponseheaders."+strings.ToLower(name)]
		if values[name] != "" && !isCustom {
			m.set("response_header", name+":"+values[name])
		}
	}
}

// cors leaves out options without an origin, which have no effect, and credentials for all origins, which do harm.
func (m *middleware) cors() {
	origins := m.list("accesscontrolalloworiginlist")
	if len(origins) == 0 {
		return
	}
	m.set("cors_origin", origins...)
	m.set("cors_method", m.list("accesscontrolallowmethods")...)
	m.set("cors_header", m.list("accesscontrolallowheaders")...)
	m.set("cors_expose_header", m.list("accesscontrolexposeheaders")...)
	m.route.CORS.Credentials = traefiklabel.IsTrue(m.options["accesscontrolallowcredentials"]) && !slices.Contains(origins, "*")
	if seconds := m.options["accesscontrolmaxage"]; !strings.HasPrefix(seconds, "-") {
		m.set("cors_max_age", cmp.Or(seconds, "0")+"s")
	}
}
