//go:build docker

package ingress

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"shoal/api/usage"
	"shoal/integration/harness"
)

// history finds a failed request and a peak of memory on another manager, after their node's daemon was killed.
func (s *site) history(t *testing.T) {
	h := s.Host(3)
	s.user.Expect(t, "shoal service create -d --no-resolve-image --name hungry --constraint node.hostname==h3 "+
		"--route hungry.test:8080,tls=off,port_check=off "+harness.Image+" eat 64", 0)
	totals := func() (got usage.ServiceFigures) {
		out := harness.Shoal(t, s.Host(1), "service", "top", "--since", "1d", "--format", "json", "hungry")
		harness.Must(t, json.Unmarshal([]byte(out), &got))
		return got
	}
	hasPeak := func(got usage.ServiceFigures) bool { return got.Peak != nil && got.Peak.MemoryBytes >= 64<<20 }
	harness.WaitFor(t, "the peak of memory", func() (string, bool) {
		got := totals()
		return fmt.Sprint(got.Peak), hasPeak(got)
	})

	harness.Must(t, h.Daemon().Kill9())
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://hungry.test/cart?token=secret", nil)
	harness.Must(t, err)
	client := s.through(h.Addr)
	defer client.CloseIdleConnections()
	response, err := client.Do(request)
	harness.Must(t, err)
	harness.Must(t, response.Body.Close())
	harness.StartDaemon(t, h)
	s.AwaitReady(t, h, 3)

	id := response.Header.Get("X-Request-Id")
	harness.AwaitOutput(t, s.Host(2), "route logs --since 1h --status 5xx hungry.test", id+" ", " 502 ", " h3 ", "GET hungry.test/cart ")
	harness.AwaitOutput(t, s.Host(2), "route ls --since 1h --filter host=hungry.test", "FAILING SINCE", " 1 (100%)")
	if got := totals(); !hasPeak(got) || got.Requests.Count != 1 {
		t.Errorf("after the restart: peak %+v, requests %+v", got.Peak, got.Requests)
	}
	if hosts := s.user.Expect(t, "shoal node top --since 1h --format {{.HostCPU}}", 0); strings.Contains(hosts, "unknown") {
		t.Errorf("the CPU usage of the hosts: %s", hosts)
	}
	s.user.Expect(t, "shoal service rm hungry", 0)
}

// renamedService replaces a service with another, which gets no request before it works. The stack keeps the figures of both.
func (s *site) renamedService(t *testing.T) {
	deploy := func(service string, port int, flags string) {
		s.write(t, "renamed.yaml", fmt.Sprintf("services: {%s: {image: '%s', x-route: 'renamed.test:%d,tls=off', "+
			"deploy: {update_config: {monitor: 1ms}}}}", service, harness.Image, port))
		s.user.Expect(t, "shoal stack deploy "+flags+" --resolve-image never -c renamed.yaml renamed", 0)
	}
	deploy("before", 8080, "")
	s.serves(t, "http://renamed.test/", hello)
	deploy("unlistening", 9999, "--detach")
	harness.WaitFor(t, "the task that does not listen", func() (string, bool) {
		out := harness.Shoal(t, s.Host(1), "service", "ps", "renamed_unlistening")
		return out, strings.Contains(out, "Starting")
	})
	response, _ := s.getOnce(t, s.Host(2).Addr, "http://renamed.test/")
	harness.Contains(t, response, hello)
	deploy("after", 8080, "")
	s.serves(t, "http://renamed.test/", hello)
	s.user.Expect(t, "shoal stack services --format '{{.Name}}' renamed | paste -s | grep -x renamed_after", 0)
	token := harness.Shoal(t, s.Host(1), "token", "create", "-q", "--role", "viewer", "--stack", "renamed", "renamed-viewer")
	harness.WaitFor(t, "the requests of the former service", func() (string, bool) {
		out := harness.OnHost(t, s.Host(1), "SHOAL_HOST=tcp://%s SHOAL_TOKEN=%s %q route ls --since 1h",
			harness.At(s.Host(1).Addr, 2377), token, harness.ShoalBin(t))
		return out, strings.Contains(out, "renamed_before (route removed)")
	})
	s.user.Expect(t, "shoal stack rm renamed && shoal token rm renamed-viewer", 0)
}
