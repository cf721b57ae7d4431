package problem_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const day = 24 * time.Hour

func requesting(requests, failures uint64) func(*cluster) {
	return reporting(func(r *reports) { r.requests = ingress.Outcomes{Requests: requests, Failures: failures} })
}

func routeScenarios() []scenario {
	portIs := func(reason taskstate.Reason) func(*cluster) {
		return putting(webTask("t1", 1, func(t *state.Task) {
			t.Status.Reason = reason
			t.Status.Message = "no connection to route port 80"
		}))
	}
	return []scenario{{
		name: "requests", kind: notify.RouteFailing, check: "routes", audience: "shop", delay: 35 * time.Second,
		raise: requesting(10, 6), obscure: requesting(0, 0), repair: requesting(10, 1),
	}, {
		name: "few requests", kind: notify.RouteFailing, check: "routes", audience: "shop", delay: 75 * time.Second,
		raise: requesting(1, 1), obscure: requesting(10, 4), repair: requesting(5, 0),
	}, {
		name: "requests that never end", kind: notify.RouteFailing, check: "routes", audience: "shop", delay: 5 * time.Minute,
		raise: reporting(func(r *reports) { r.requests.Stalled = 20 }), obscure: requesting(0, 0), repair: requesting(10, 0),
	}, {
		name: "a third of the requests", kind: notify.RouteDegraded, check: "routes", audience: "shop", delay: 4 * time.Minute,
		raise: requesting(9, 3), obscure: requesting(0, 0), repair: requesting(20, 1),
	}, {
		name: "closed port", kind: notify.RouteFailing, check: "routes", audience: "shop", delay: time.Minute,
		raise: portIs(taskstate.ReasonPortTimeout), obscure: portIs(taskstate.ReasonPortClosed), repair: putting(webTask("t1", 1)),
	}, {
		name: "closed port of a replacement", kind: notify.RouteFailing, check: "routes", audience: "shop", delay: time.Minute,
		raise:   putting(webTask("t1", 1, func(t *state.Task) { t.Status.ClosedPort = 80 })),
		obscure: putting(webTask("t1", 1, statetest.Observed(taskstate.Preparing))), repair: putting(webTask("t1", 1)), needsLevel4: true,
	}, {
		name: "refused route", kind: notify.RouteFailing, check: "routes", audience: "shop", delay: 5 * time.Minute, needsLevel4: true,
		raise: func(c *cluster) {
			c.putWeb(1, func(s *state.Service) { s.ActiveRoutes[0] = s.ActiveRoutes[0].Refusal(http.StatusForbidden) })
		},
		repair: func(c *cluster) { c.putWeb(1, nil) },
	}, {
		name: "proxy", kind: notify.IngressFailing, check: "routes", audience: "all", delay: time.Minute,
		raise:   reporting(func(r *reports) { r.proxyError = "port 80 is in use by service web" }),
		obscure: silenceNodes, repair: resetReports,
	}}
}

func (c *cluster) putCertificate(directory string, left time.Duration, orderError string) {
	c.putWeb(1, func(s *state.Service) { s.ActiveRoutes[0].TLS = ingress.TLSAuto })
	end := time.Now().Add(left)
	c.Put(&state.Certificate{Host: site, Directory: directory, NotAfter: end, RenewAt: end.Add(-30 * day), Error: orderError})
}

func (c *cluster) authority() string { return c.View().RouteSettings().ACMEDirectory }

// selfSigned returns a certificate for the site and its key.
func (c *cluster) selfSigned(left time.Duration) (cert, key []byte) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	c.must(err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{site}, NotAfter: time.Now().Add(left)}
	cert, err = x509.CreateCertificate(rand.Reader, template, template, public, private)
	c.must(err)
	key, err = x509.MarshalPKCS8PrivateKey(private)
	c.must(err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

func (c *cluster) pemBundle(left time.Duration) []byte {
	cert, key := c.selfSigned(left)
	return slices.Concat(cert, key)
}

func (c *cluster) putOwnCertificate(data []byte) {
	secret := statetest.Secret("s1", "shop_pem", 1)
	secret.Spec.Data = data
	c.Put(secret)
	c.putWeb(1, func(s *state.Service) { s.ActiveRoutes[0] = ingress.Route{Host: site, Port: 80, TLSSecret: "shop_pem"} })
}

func certificateScenarios() []scenario {
	const refused = "the authority reported dns: no such host"
	issue := func(c *cluster) { c.putCertificate(c.authority(), 90*day, "") }
	own := func(left time.Duration) func(*cluster) {
		return func(c *cluster) { c.putOwnCertificate(c.pemBundle(left)) }
	}
	root := func(left time.Duration) func(*cluster) {
		return func(c *cluster) {
			next := *c.View().Cluster()
			next.RootCert, _ = c.selfSigned(left)
			c.Put(&next)
		}
	}
	return []scenario{{
		name: "an internal certificate replaces the expired one", kind: notify.CertificateExpiring, check: "routes", audience: "shop", delay: time.Minute,
		raise:   func(c *cluster) { c.putCertificate(c.authority(), day, refused) },
		obscure: func(c *cluster) { c.putCertificate("", 90*day, refused) }, repair: issue,
	}, {
		name: "first order", kind: notify.CertificateExpiring, check: "routes", audience: "shop", delay: 5 * time.Minute,
		raise:   func(c *cluster) { c.putCertificate("", 90*day, refused) },
		obscure: func(c *cluster) { c.putCertificate("", 90*day, "") }, repair: issue,
	}, {
		name: "renewal", kind: notify.CertificateExpiring, check: "routes", audience: "shop", delay: time.Hour,
		raise:   func(c *cluster) { c.putCertificate(c.authority(), 29*day, refused) },
		obscure: func(c *cluster) { c.putCertificate(c.authority(), 29*day, "") }, repair: issue,
	}, {
		name: "own certificate", kind: notify.CertificateExpiring, check: "routes", audience: "shop", delay: time.Minute,
		raise: own(day), obscure: func(c *cluster) { c.putOwnCertificate([]byte("no certificate")) }, repair: own(90 * day),
	}, {
		name: "challenge record", kind: notify.CertificateExpiring, check: "routes", audience: "shop", delay: time.Hour, needsLevel4: true,
		raise: func(c *cluster) {
			issue(c)
			next := *c.View().Certificate(site)
			next.Challenge = &state.ChallengeRecord{Name: "_acme-challenge." + site, Failures: 1, RetryAt: time.Now().Add(30 * day)}
			c.Put(&next)
		},
		repair: issue,
	}, {
		name: "root", kind: notify.CertificateExpiring, check: "root", audience: "all", raise: root(179 * day), repair: root(3650 * day),
	}}
}

func TestExpiryOfACertificateIsReportedAgain(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.putOwnCertificate(c.pemBundle(time.Hour))
		c.pass(2 * time.Hour)
		c.wantStatuses(notify.CertificateExpiring, notify.Firing, notify.Firing)
		if first, second := c.received[0], c.received[1]; first.Severity != notify.Warning || second.Severity != notify.Critical || second.Stack != "shop" {
			t.Errorf("got %+v, then %+v", first, second)
		}
	})
}

func TestHostThatAWildcardCoversIsNotCritical(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.putCertificate("", 90*day, "no such host")
		c.putWeb(1, func(s *state.Service) {
			s.ActiveRoutes[0].TLS = ingress.TLSAuto
			s.ActiveRoutes = append(s.ActiveRoutes, ingress.Route{Host: ingress.Wildcard(site), Port: s.ActiveRoutes[0].Port})
		})
		end := time.Now().Add(90 * day)
		c.Put(&state.Certificate{Host: ingress.Wildcard(site), Directory: c.authority(), NotAfter: end, RenewAt: end.Add(-30 * day)})
		c.pass(2 * time.Hour)
		c.wantStatuses(notify.CertificateExpiring, notify.Firing)
		if got := c.received[0]; got.Severity != notify.Warning || !strings.Contains(got.Summary, "of its wildcard") {
			t.Errorf("got %+v", got)
		}
	})
}

func TestBurstOfFailuresIsNoProblem(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		requesting(1000, 1000)(c)
		c.pass(20 * time.Second)
		requesting(0, 0)(c)
		c.elect() // which finds these totals
		c.pass(10 * time.Minute)
		c.wantNoProblems()
	})
}

func TestQuietRouteThatWorkedAgainIsResolved(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		requesting(10, 10)(c)
		c.pass(2 * time.Minute)
		requesting(10, 0)(c)
		c.pass(10 * time.Second)
		requesting(10, 4)(c) // neither failing nor repaired
		c.pass(2 * time.Minute)
		c.wantStatuses(notify.RouteFailing, notify.Firing, notify.Resolved)
	})
}

func TestRequestsToAStoppedStackDoNotCountAfterItsStart(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.putWeb(1, func(s *state.Service) { s.Stopped = true })
		requesting(10, 10)(c)
		c.pass(2 * time.Minute)
		requesting(0, 0)(c)
		c.putWeb(1, nil)
		c.pass(2 * time.Minute)
		c.wantNoProblems()
	})
}

func TestARouteNoLongerFailsWithAFifthOfErrors(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		requesting(10, 6)(c)
		c.pass(5 * time.Minute)
		requesting(10, 2)(c)
		c.pass(15 * time.Minute)
		c.wantStatuses(notify.RouteFailing, notify.Firing, notify.Resolved)
		c.wantStatuses(notify.RouteDegraded, notify.Firing)
	})
}
