//go:build docker

package observer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
)

// TestProblemsMatchWhatClientsSee checks both directions: ordinary operations raise nothing, and
// each outage is listed and reported for as long as its client suffers.
func TestProblemsMatchWhatClientsSee(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.operate(t)
	s.wantQuiet(t)

	began := time.Now()
	for _, o := range outages {
		if o.begin != nil {
			o.begin(t, s)
		}
	}
	for _, o := range outages {
		s.awaitProblem(t, o, began)
	}
	for _, o := range outages {
		s.awaitMessage(t, o, notify.Firing)
	}
	s.checkOtherSurfaces(t)
	for _, o := range outages {
		if s.visitors[o.url].works() || !s.isListed(t, o) || s.wasReported(o, notify.Resolved) {
			t.Errorf("%s has ended before its repair: %+v", o.name, s.webhook.Messages())
		}
	}

	for _, o := range outages {
		if o.repair != nil {
			o.repair(t, s)
		}
	}
	s.awaitClients(t)
	harness.WaitFor(t, "an empty list", func() (string, bool) {
		listed := listProblems(t, s.via)
		return fmt.Sprint(listed), len(listed) == 0
	})
	for _, o := range outages {
		s.awaitMessage(t, o, notify.Resolved)
	}
}

// shop is a stack with a client for each of its routes.
type shop struct {
	*harness.Site
	dir       string
	authority authority
	webhook   *harness.Webhook
	// victim is the first leader, and runs the service pinned. Clients and commands go through via.
	victim, via, third *lab.Host
	visitors           map[string]*visitor // by URL
}

const shopFile = `
x-nginx: &nginx
  image: lab/nginx:debian
  command: [nginx, -c, /nginx.conf]
  volumes: ["%[1]s/nginx.conf:/nginx.conf:ro", "%[1]s/flags:/flags:ro"]
services:
  web:
    <<: *nginx
    deploy: {placement: {constraints: [node.hostname != %[2]s]}}
    x-route:
      - {host: web.test, port: 80, tls: "off"}
      - {host: web.test, port: 80, tls: "off", path: /api}
      - {host: secure.test, port: 80, tls_secret: shop_pem}
  pinned:
    <<: *nginx
    deploy: {placement: {constraints: [node.hostname == %[2]s]}}
    x-route: {host: pinned.test, port: 80, tls: "off"}
secrets: {shop_pem: {external: true}}
`

const shopConfiguration = `daemon off; events {}
http { access_log off; server { listen 80; location / { return 200; } location /api { if (-f /flags/broken) { return 500; } return 200; } } }
`

func newShop(t *testing.T) *shop {
	t.Helper()
	s := &shop{Site: harness.FormSite(t, hostCount, hostCount), dir: t.TempDir(), authority: newAuthority(t), visitors: map[string]*visitor{}}
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.Nginx()))
	s.victim = s.Leader(t, s.Host(1))
	others := harness.Others(s.Hosts(), s.victim)
	s.via = others[0]
	s.third = others[1]
	s.webhook = s.StartWebhook(t)
	s.webhook.Add(t, s.via, "--delay", "1s")

	file := filepath.Join(s.dir, "compose.yaml")
	harness.Must(t, os.Mkdir(filepath.Join(s.dir, "flags"), 0o755))
	harness.Must(t, os.WriteFile(filepath.Join(s.dir, "nginx.conf"), []byte(shopConfiguration), 0o644))
	harness.Must(t, os.WriteFile(file, fmt.Appendf(nil, shopFile, s.dir, s.victim.Name), 0o644))
	harness.Shoal(t, s.via, "secret", "create", "shop_pem", s.writeCertificate(t, validity))
	harness.Shoal(t, s.via, "node", "update", "--availability", "pause", s.via.Name) // so that web starts on the third host
	harness.Shoal(t, s.via, "deploy", "--resolve-image", "never", "-c", file, "shop")
	harness.Shoal(t, s.via, "node", "update", "--availability", "active", s.via.Name)
	for _, o := range outages {
		if s.visitors[o.url] == nil {
			s.visitors[o.url] = s.startVisitor(t, o.url)
		}
	}
	s.awaitClients(t)
	return s
}

// operate drains the node of web's only task, and restarts that node's daemon.
func (s *shop) operate(t *testing.T) {
	t.Helper()
	began := time.Now()
	harness.Shoal(t, s.via, "node", "drain", s.third.Name)
	harness.Shoal(t, s.via, "node", "update", "--availability", "active", s.third.Name)
	harness.Must(t, s.third.Daemon().Stop(t.Context()))
	harness.StartDaemon(t, s.third)
	s.AwaitReady(t, s.via, hostCount)
	for url, v := range s.visitors {
		if at, err := v.lastFailure(); at.After(began) {
			t.Errorf("a request to %s has failed: %v", url, err)
		}
	}
}

func (s *shop) wantQuiet(t *testing.T) {
	t.Helper()
	if listed, sent := listProblems(t, s.via), s.webhook.Messages(); len(listed) > 0 || len(sent) > 0 {
		t.Fatalf("all is well, but shoal lists %+v and has sent %+v", listed, sent)
	}
}

// onlyFaults drops the problems that only inform, as of data without a backup.
func onlyFaults(problems []api.Problem) []api.Problem {
	return slices.DeleteFunc(problems, func(p api.Problem) bool { return !p.IsFault() })
}

// listProblems returns the faults, and also checks the exit code.
func listProblems(t *testing.T, via *lab.Host) (problems []api.Problem) {
	t.Helper()
	out, err := via.Shoal(t.Context(), "problems", "-o", "json")
	errJSON := json.NewDecoder(strings.NewReader(out)).Decode(&problems)
	problems = onlyFaults(problems)
	if errJSON != nil || (err != nil) != (len(problems) > 0) {
		t.Fatalf("shoal problems: %v, %v:\n%s", err, errJSON, out)
	}
	return problems
}

func (s *shop) isListed(t *testing.T, o outage) bool {
	t.Helper()
	return slices.ContainsFunc(listProblems(t, s.via), func(p api.Problem) bool {
		return p.Kind == o.kind && p.Object.Name == cmp.Or(o.object, s.victim.Name)
	})
}

func (s *shop) wasReported(o outage, status notify.Status) bool {
	return slices.ContainsFunc(s.webhook.Messages(), func(m notify.Message) bool {
		return slices.ContainsFunc(m.Data.Problems, func(p notify.Problem) bool {
			return p.Kind == o.kind && p.Name == cmp.Or(o.object, s.victim.Name) && p.Status == status
		})
	})
}

// awaitProblem allows for a busy machine after the documented delay.
func (s *shop) awaitProblem(t *testing.T, o outage, began time.Time) {
	t.Helper()
	harness.Hold(t, time.Until(began.Add(o.delay)))
	harness.WaitFor(t, o.name+" to be listed while its client suffers", func() (string, bool) {
		_, err := s.visitors[o.url].lastFailure()
		return fmt.Sprint(err), !s.visitors[o.url].works() && s.isListed(t, o)
	})
	t.Logf("%s is listed after at most %s", o.name, time.Since(began).Round(time.Second))
}

func (s *shop) awaitMessage(t *testing.T, o outage, status notify.Status) {
	t.Helper()
	harness.WaitFor(t, fmt.Sprint("the message ", status, " for ", o.name), func() (string, bool) {
		return fmt.Sprintf("%+v", s.webhook.Messages()), s.wasReported(o, status)
	})
}

func (s *shop) awaitClients(t *testing.T) {
	t.Helper()
	for url, v := range s.visitors {
		harness.WaitFor(t, url+" to work", func() (string, bool) {
			_, err := v.lastFailure()
			return fmt.Sprint(err), v.works()
		})
	}
}

// checkOtherSurfaces asks both managers that are left, one of which does not lead.
func (s *shop) checkOtherSurfaces(t *testing.T) {
	t.Helper()
	t.Log("\n" + harness.OnHost(t, s.via, "%s -H unix://%s problems || true", harness.ShoalBin(t), s.via.ShoalSocket()))
	for _, h := range []*lab.Host{s.via, s.third} {
		harness.Contains(t, harness.Shoal(t, h, "status"), "node "+s.victim.Name+" is down", "service shop_pinned is down")
		curl := "curl -sf --unix-socket " + h.ShoalSocket() + " http://localhost/shoal/v1/"
		harness.Contains(t, harness.OnHost(t, h, "%sreadyz", curl), "ok")
		harness.Contains(t, harness.OnHost(t, h, "%smetrics", curl),
			`shoal_problems{kind="route.failing",object="web.test/api",severity="critical",stack="shop"} 1`)
	}
	if slices.ContainsFunc(listProblems(t, s.via), func(p api.Problem) bool { return p.Object.Name == "web.test" }) {
		t.Error("a route that works is listed")
	}
}
