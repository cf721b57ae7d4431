package traefik

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/api/ingress"
)

func TestTranslate(t *testing.T) {
	const (
		site    = `a.rule=Host("a.test");`
		with    = site + "a.middlewares=m;"
		secure  = "host=a.test,port=80"
		refused = "host=a.test,respond=403,tls=off"
		admin   = `b.rule=Host("a.test") && PathPrefix("/admin");`
	)
	hash := "$2y$05$" + strings.Repeat("a", 53)
	manyPaths := `Path("/0")`
	for i := 1; i < ingress.MaxRoutes; i++ {
		manyPaths += fmt.Sprintf(`||Path("/%d")`, i)
	}
	var shared []ingress.SharedOptions
	for name, text := range map[string]string{"sso": "forward_auth=sso", "strip": "rewrite_pattern=^/a /", "slow": "rate_limit=5/s,max_body=10"} {
		options, err := ingress.ParseShared(name, text)
		if err != nil {
			t.Fatal(err)
		}
		shared = append(shared, options)
	}
	for _, c := range []struct {
		labels, routes string
		warnings       []string
	}{
		{site, secure, nil},
		{site + "traefik.http.router.a.middlewares=m", refused, []string{"is ignored", "is misspelled"}},
		{site + "traefik.enable=false", "", nil},
		{site + "a.entrypoints=web", secure + ",tls=off", nil},
		{site + "a.entrypoints=web,websecure,vpn", secure, nil},
		{site + "a.entrypoints=vpn", refused, []string{"may not be public"}},
		{site + "a.tls.options=mutual@file", refused, []string{"client certificates"}},
		{site + "a.service=api@internal", refused, []string{"one service"}},
		{site + `b.rule=Host("a.test");b.entrypoints=web`, secure + ",allow_http=true", nil},
		{site + `b.rule=Host("a.test");b.entrypoints=web;b.middlewares=m;m.redirectscheme.scheme=https`, secure, nil},
		{site + `b.rule=HostRegexp("{any:.+}");b.entrypoints=web;b.middlewares=m;m.redirectscheme.scheme=https`, secure, nil},
		{with + `m.compress=true;b.rule=Host("a.test");b.entrypoints=web`, secure + ",compress=true", []string{"redirects HTTP instead"}},

		{`a.rule=Host("a") && (Path("/x") || PathPrefix("/y"))`, "host=a,path=/x,exact=true,port=80 | host=a,path=/y,string_prefix=true,port=80", nil},
		{`a.rule=Host("a") && Method("POST") && Header("b", "c")`, "host=a,method=POST,header=B:c,port=80", nil},
		{`a.rule=Host("a") && ClientIP("10.0.0.0/8")`, "host=a,port=80,allow=10.0.0.0/8", nil},
		{`a.rule=Host("a.test") && !Path("/x")`, refused, []string{"negation"}},
		{`a.rule=Host("a") && PathRegexp("^/api/v[12]")`, "host=a,path=/api/v,string_prefix=true,respond=403,tls=off", []string{"403 to a/api/v"}},
		{`a.rule=Host("a.test") && PathRegexp("^/a|/b")`, refused, []string{"403"}},
		{`a.rule=Host("a.test") || HostRegexp("x")`, secure, []string{"a part of its rule"}},
		{
			site + `b.rule=PathPrefix("/admin");b.middlewares=login@file`,
			"host=a.test,path=/admin,string_prefix=true,respond=403,tls=off | " + secure,
			[]string{"literal Host", "403 to a.test/admin"},
		},
		{
			site + admin + "b.middlewares=m;m.digestauth.users=x",
			"host=a.test,path=/admin,string_prefix=true,respond=403,tls=off | " + secure,
			[]string{"digestauth"},
		},
		{`a.rule=((Host("a.test"`, refused, []string{"its rule"}},
		{`a.entrypoints=web`, "", []string{"its rule"}},
		{`a.rule=Host("a.test") && (` + strings.Repeat(`Path("/x") || `, 600) + `Path("/y"))`, refused, []string{"too long"}},
		{`a.rule=Host("a.test") && (` + manyPaths + `);b.rule=Host("a.test")`, refused, []string{"only 200 routes"}},
		{`a.rule=HOSTHEADER("a") && pathprefix("/y")`, "host=a,path=/y,string_prefix=true,port=80", nil},
		{site + `b.rule=HostRegexp("{name:[a-z]{2}}.b.test");b.priority=99`, secure, []string{"literal Host"}},
		{site + `b.rule=HostRegexp("{name}.TEST");b.priority=99`, refused, []string{"literal Host", "403", "takes precedence"}},
		{site + `b.rule=HostRegexp("^[a-z]{1}[.]test$");b.priority=99`, refused, []string{"literal Host", "403", "takes precedence"}},
		{site + `b.rule=HostRegexp("^.+[.]a[.]test$")`, secure, []string{"literal Host"}},
		{site + `b.rule=HostRegexp("^[a-z]+[.]test$");b.priority=99`, refused, []string{"literal Host", "403", "takes precedence"}},
		{site + `b.rule=PathPrefix("/dashboard");b.entrypoints=traefik`, secure, []string{"literal Host"}},
		{
			site + `b.rule=PathPrefix("/admin");b.entrypoints=public`,
			"host=a.test,path=/admin,string_prefix=true,respond=403,tls=off | " + secure,
			[]string{"literal Host", "403 to a.test/admin"},
		},
		{site + `a.entrypoints=websecure;b.rule=PathPrefix("/admin");b.entrypoints=vpn`, secure, []string{"literal Host"}},
		{site + `b.rule=PathPrefix("/admin");b.entrypoints=web`, secure, []string{"literal Host"}},
		{site + "a.middlewares=m,sso@file;m.stripprefix.prefixes=/a", refused, []string{"put it before"}},
		{site + "a.middlewares=strip@file,sso@file", refused, []string{"put it before"}},
		{site + "a.middlewares=strip@file,m;m.addprefix.prefix=/b", secure + ",rewrite_pattern=^/a /,rewrite_pattern=^ /b,use=strip", nil},
		{site + "a.middlewares=m,slow@file;m.ratelimit.average=100;m.ratelimit.burst=2", secure + ",rate_limit=5/s,burst=2,max_body=10,use=slow", nil},
		{site + "a.middlewares=m,slow@file;m.buffering.maxRequestBodyBytes=99", secure + ",rate_limit=5/s,buffer=true,max_body=10,use=slow", nil},
		{site + "a.middlewares=m,n;m.headers.customRequestHeaders.X-A=1;n.headers.customRequestHeaders.X-A=", secure + ",set_header=X-A:", nil},

		{site + "a.middlewares=Office@file,other@redis", secure + ",use=office,use=other", nil},
		{site + "traefik.http.services.web.middlewares=m;m.ipallowlist.sourcerange=10.0.0.0/8", secure + ",allow=10.0.0.0/8", nil},
		{site + "a.middlewares=strip@file;traefik.http.services.web.middlewares[0]=sso@file", refused, []string{"put it before"}},
		{site + "a.middlewares=slow", refused, []string{"write slow@file"}},
		{site + "a.middlewares[10]=y@file;a.middlewares[2]=x@file", secure + ",use=x,use=y", nil},
		{with + "m.chain.middlewares=m", refused, []string{"more than 50"}},
		{
			with + "m.chain.middlewares=n@docker,o;n.ipallowlist.sourcerange=10.0.0.0/8, 192.0.2.1;o.ipwhitelist.sourcerange[0]=10.1.0.0/16",
			secure + ",allow=10.1.0.0/16", nil,
		},
		{with + "m.ipallowlist.sourcerange=", refused, []string{"sourcerange is missing"}},
		{with + "m.ipallowlist.sourcerange=10.0.0.0/8;m.ipallowlist.ipstrategy.depth=1", refused, []string{"ipstrategy"}},
		{with + "m.basicauth.users=u:" + hash + ";m.basicauth.removeheader=true", secure + ",basic_auth_user=u:" + hash + ",set_header=Authorization:", nil},
		{with + "m.basicauth.users=u:$apr1$x$y", refused, []string{"htpasswd -nB"}},
		{
			with + "m.forwardauth.address=http://authelia:9091/api/verify?rd=x;m.forwardauth.authResponseHeaders=Remote-User,Remote-Name",
			secure + ",forward_auth=s_authelia:9091/api/verify?rd=x,forward_auth_header=Remote-User,forward_auth_header=Remote-Name", nil,
		},
		{with + "m.forwardauth.address=https://login.test/verify", refused, []string{"must name a service"}},
		{site + "a.middlewares=m,n;m.stripprefix.prefixes=/a;n.forwardauth.address=http://sso", refused, []string{"put it before"}},
		{with + "m.ratelimit.average=100;m.ratelimit.period=1m", secure + ",rate_limit=100/m,burst=1", nil},
		{
			`a.rule=Host("a") || Host("b");a.middlewares=slow@file`,
			"host=a,port=80,rate_limit=5/s,rate_group=a,max_body=10,use=slow | host=b,port=80,rate_limit=5/s,rate_group=a,max_body=10,use=slow", nil,
		},
		{with + "m.buffering.maxRequestBodyBytes=1000", secure + ",buffer=true,max_body=1000", nil},
		{with + "m.retry.attempts=4", secure, []string{"ignores its retry"}},
		{
			with + "m.headers.customRequestHeaders.X-A=;m.headers.stsSeconds=60;m.headers.frameDeny=true;m.headers.accessControlAllowOriginList=*",
			secure + ",set_header=X-A:,response_header=Strict-Transport-Security:max-age=60,response_header=X-Frame-Options:DENY,cors_origin=*", nil,
		},
		{with + "m.headers.allowedHosts=b.test", refused, []string{"allowedhosts"}},
		{with + "m.redirectregex.regex=^(.*)/a$;m.redirectregex.replacement=${1}/a/;m.redirectregex.permanent=true", secure + ",redirect_pattern=^(.*)/a$ ${1}/a/ 301", nil},
		{
			admin + "b.middlewares=m,n;m.stripprefix.prefixes=/admin,/x;n.addprefix.prefix=/v1",
			"host=a.test,path=/admin,string_prefix=true,port=80,set_header=X-Forwarded-Prefix:/admin,rewrite_pattern=^(?:/admin|/x)/? /,rewrite_pattern=^ /v1", nil,
		},
	} {
		routes, warnings := Translate(Source{Labels: labelsOf(c.labels), Stack: "s", Shared: shared})
		var got []string
		for _, r := range routes {
			got = append(got, regexp.MustCompile(`,priority=\d+|,optional=true`).ReplaceAllString(r.String(), ""))
		}
		if strings.Join(got, " | ") != c.routes || !slices.EqualFunc(warnings, c.warnings, strings.Contains) {
			t.Errorf("%s:\n got %q and %q\nwant %s and %q", c.labels, got, warnings, c.routes, c.warnings)
		}
	}
}

// labelsOf takes a and b for routers, and other letters for middlewares.
func labelsOf(text string) map[string]string {
	labels := map[string]string{"traefik.http.services.web.loadBalancer.server.port": "80"}
	for label := range strings.SplitSeq(strings.TrimSuffix(text, ";"), ";") {
		key, value, _ := strings.Cut(label, "=")
		switch key[0] {
		case 'a', 'b':
			key = "traefik.http.routers." + key
		case 'm', 'n', 'o':
			key = "traefik.http.middlewares." + key
		}
		labels[key] = value
	}
	return labels
}

func TestPriorityIsTheLengthOfTheRule(t *testing.T) {
	routes, _ := Translate(Source{Labels: labelsOf(`a.rule=Host("a");b.rule=Host("b");b.priority=70000`)})
	if len(routes) != 2 || routes[0].Priority != 70000 || routes[1].Priority != len(`Host("a")`) {
		t.Errorf("got %v", routes)
	}
}

func FuzzTranslate(f *testing.F) {
	f.Add(`Host("a") && PathRegexp("^/a.b")`, "headers.customrequestheaders.a", "b")
	f.Add(`Host("a") && Header("a b", "c") || !(Path("/%"))`, "stripprefixregex.regex", "(")
	f.Fuzz(func(t *testing.T, rule, key, value string) {
		routes, _ := Translate(Source{Port: 80, Labels: map[string]string{
			"traefik.http.routers.a.rule": rule, "traefik.http.routers.a.middlewares": "m", "traefik.http.middlewares.m." + key: value,
		}})
		for _, r := range routes {
			if canonical, err := r.Canonical(); err != nil || canonical.String() != r.String() {
				t.Errorf("%s is not canonical: %v", r, err)
			}
		}
	})
}

func TestMiddlewaresOfPeers(t *testing.T) {
	const router = `a.rule=Host("a.test");a.middlewares=m@swarm;`
	peer := func(subnet string) Peer { return Peer{Labels: labelsOf("m.ipallowlist.sourcerange=" + subnet)} }
	namesake, err := ingress.ParseShared("m", "compress=true")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		own   string
		peers []Peer
		want  string
	}{
		{"", []Peer{peer("10.0.0.0/8"), peer("10.0.0.0/8")}, "allow=10.0.0.0/8"},
		{"", []Peer{peer("10.0.0.0/8"), peer("0.0.0.0/0"), peer("0.0.0.0/0")}, "respond=403"},
		{"m.ipallowlist.sourcerange=192.0.2.0/24", []Peer{peer("0.0.0.0/0")}, "allow=192.0.2.0/24"},
		{"", nil, "respond=403"},
		{"", []Peer{{Labels: labelsOf("m.chain.middlewares=n")}, {Labels: labelsOf("n.ipallowlist.sourcerange=10.0.0.0/8")}}, "allow=10.0.0.0/8"},
		{"", []Peer{{Labels: labelsOf("m.chain.middlewares=n")}}, "respond=403"},
	} {
		labels := labelsOf(router + c.own)
		routes, _ := Translate(Source{Labels: labels, Peers: c.peers, Shared: []ingress.SharedOptions{namesake}})
		if len(routes) != 1 || !strings.Contains(routes[0].String(), c.want) || DependsOnPeers(labels) != (c.own == "") {
			t.Errorf("%q with %v: got %v, want %s", c.own, c.peers, routes, c.want)
		}
	}
}

func TestHostPatternIsRefusedOnTheHostsOfPeers(t *testing.T) {
	peer := Peer{Routes: []ingress.Route{{Host: "x.a.test", Port: 80, Priority: 5}, {Host: "b.test", Port: 80, Priority: 5}}}
	labels := labelsOf(`a.rule=HostRegexp("^.+[.]a[.]test$") && PathPrefix("/admin")`)
	routes, _ := Translate(Source{Labels: labels, Peers: []Peer{peer}})
	if len(routes) != 1 || routes[0].Host != "x.a.test" || !routes[0].IsRefusal() || !DependsOnPeers(labels) {
		t.Errorf("got %v", routes)
	}
}
