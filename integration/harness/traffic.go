package harness

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"shoal/integration/load"
	"shoal/internal/test/tiertest"
)

// HelloFrom is what the sample program says: who answers, and whom it sees.
var HelloFrom = regexp.MustCompile(`hello from (\S+) version (\S+) to (\S+)`)

// Ask is one GET over a new connection.
func Ask(ctx context.Context, url string) (host, client string, err error) {
	transport := &http.Transport{DisableKeepAlives: true}
	c := http.Client{Transport: transport, Timeout: 5 * time.Second}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", "", err
	}
	resp, err := c.Do(r)
	if err != nil {
		return "", "", err
	}
	defer resp.Body.Close()
	var body [512]byte
	n, _ := resp.Body.Read(body[:])
	m := HelloFrom.FindStringSubmatch(string(body[:n]))
	if m == nil {
		return "", "", fmt.Errorf("%s: %q", resp.Status, body[:n])
	}
	client, _, err = net.SplitHostPort(m[3])
	return m[1], client, err
}

// SteadyLoad is a load for finding requests that get no response.
//
// On a machine that cannot keep up, each request takes as long as all that are in flight, until they time out.
// So only those of a quarter of a second are in flight, and the others are sent late. The full tier runs one
// package at a time, and sends more, to see all of a stall.
func SteadyLoad(urls []string, rate float64) load.Config {
	const minInFlight, maxInFlight = 16, 256
	inFlight := min(max(int(rate/4), minInFlight), maxInFlight)
	if tiertest.Full() {
		inFlight = maxInFlight
	}
	return load.Config{URLs: urls, Rate: rate, KeepAlive: 0.5, Timeout: 10 * time.Second, InFlight: inFlight}
}

// StartLoad sends requests to all hosts, once all of them answer, until end.
func (s *Site) StartLoad(t testing.TB, rate float64) (end func() load.Report) {
	t.Helper()
	var urls []string
	for _, h := range s.Hosts() {
		urls = append(urls, "http://"+net.JoinHostPort(h.Addr, "8080")+"/")
	}
	for _, url := range urls {
		WaitFor(t, url+" to answer", func() (string, bool) {
			_, _, err := Ask(t.Context(), url)
			return fmt.Sprint(err), err == nil
		})
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan load.Report, 1)
	go func() {
		r, err := load.Run(ctx, SteadyLoad(urls, rate))
		if err != nil {
			t.Error(err)
		}
		done <- r
	}()
	return func() load.Report {
		stop()
		return <-done
	}
}

// DescribeLoad summarizes a report and its first failures.
func DescribeLoad(r load.Report) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%d sent, %d failed, %d resets, %d retried, %d new and %d kept connections, ",
		r.Sent, r.Failed, r.Resets, r.Retried, r.Opened, r.Reused)
	fmt.Fprintf(&text, "p50 %v p99 %v max %v at %s, ", r.Latency.P50, r.Latency.P99, r.Latency.Max, r.SlowestAt.Format("15:04:05.000"))
	fmt.Fprintf(&text, "own stall %v, clients %v, versions %v", r.Stalled, r.Clients, r.Versions)
	for _, f := range r.Failures[:min(len(r.Failures), 20)] {
		fmt.Fprintf(&text, "\n%s %s from %s after %v, kept %v: %s", f.At.Format("15:04:05.000"), f.URL, f.From, f.Took, f.Kept, f.Err)
	}
	return text.String()
}

// NoRequestFailed checks that every request succeeded and was seen to come from the test's address.
func NoRequestFailed(t testing.TB, s *Site, r load.Report) {
	t.Helper()
	if r.Failed > 0 || r.Resets > 0 || r.Sent == 0 {
		t.Errorf("%d of %d requests failed, %d by a reset", r.Failed, r.Sent, r.Resets)
	}
	for client, n := range r.Clients {
		if client != netip.MustParseAddr(s.GatewayAddr()) {
			t.Errorf("%d requests were seen to come from %s, not from %s", n, client, s.GatewayAddr())
		}
	}
}
