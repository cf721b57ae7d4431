package traefik

import "testing"

func TestNoLabelIsIgnoredSilently(t *testing.T) {
	const site, balancer = `a.rule=Host("a.test");`, "traefik.http.services.web.loadbalancer."
	for labels, wantsWarning := range map[string]bool{
		balancer + "healthcheck.path=/up":                                                      true,
		balancer + "passHostHeader=false":                                                      true,
		balancer + "server.url=http://b":                                                       true,
		balancer + "server.weight=0":                                                           true,
		balancer + "serverstransport=t@file":                                                   true,
		balancer + "sticky.cookie.secure=true":                                                 true,
		balancer + "server.prot=80":                                                            true,
		"traefik.http.router.a.priority=1":                                                     true,
		"traefik.frontend.auth.basic=user":                                                     true,
		"a.observability.accesslogs=false":                                                     true,
		"a.middlewares=m;m.compress.excludedcontenttypes=text/event-stream":                    true,
		"a.middlewares=m;m.ratelimit.average=1;m.ratelimit.sourcecriterion.ipstrategy.depth=1": true,

		balancer + "passhostheader=true":                                         false,
		"traefik.enable=true;traefik.docker.network=proxy;a.tls.certresolver=le": false,
		"a.middlewares=m;m.stripprefix.prefixes[0]=/a":                           false,
	} {
		routes, warnings := Translate(Source{Labels: labelsOf(site + labels)})
		if len(routes) != 1 || routes[0].Respond != 0 || (len(warnings) > 0) != wantsWarning {
			t.Errorf("%s: got %v and %q", labels, routes, warnings)
		}
	}
}
