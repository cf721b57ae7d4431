package probe

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"shoal/core/assignment"
)

// program opens its sockets after a delay.
type program struct {
	delay   time.Duration
	sockets string
}

// run returns the last status within an hour, and when it was reported.
func (p program) run(ctx context.Context, c PortCheck) (last string) {
	began := time.Now()
	c.Addr = netip.MustParseAddr("10.252.1.9")
	c.Listeners = func() (sockets []netip.AddrPort) {
		for text := range strings.FieldsSeq(p.sockets) {
			if time.Since(began) >= p.delay {
				sockets = append(sockets, netip.MustParseAddrPort(text))
			}
		}
		return sockets
	}
	c.Dial = func(_ context.Context, to netip.AddrPort) error {
		if slices.Contains(c.Listeners(), netip.AddrPortFrom(netip.IPv4Unspecified(), to.Port())) {
			return nil
		}
		return syscall.ECONNREFUSED
	}
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	c.Run(ctx, func(s PortStatus) {
		if s == (PortStatus{}) {
			s.Message = "passed"
		}
		if s.ClosedPort != 0 {
			s.Message = fmt.Sprint("ready without ", s.ClosedPort)
		}
		last = fmt.Sprintf("%s: %s", time.Since(began).Truncate(5*time.Second), s.Message)
	})
	return last
}

func TestRun(t *testing.T) {
	one := []assignment.PortCheck{{Port: 80}}
	two := []assignment.PortCheck{{Port: 80}, {Port: 81}}
	patient := []assignment.PortCheck{{Port: 80, Timeout: 20 * time.Minute}}
	for name, test := range map[string]struct {
		check   PortCheck
		program program
		want    string
	}{
		"slow start":                 {PortCheck{Ports: one}, program{time.Minute, "0.0.0.0:80"}, "1m0s: passed"},
		"after the timeout":          {PortCheck{Ports: one}, program{10 * time.Minute, "0.0.0.0:80"}, "10m0s: passed"},
		"one of two suffices":        {PortCheck{Ports: two, Replacement: true}, program{0, "0.0.0.0:81 127.0.0.1:80"}, "30s: ready without 80"},
		"published port suffices":    {PortCheck{Ports: one, Replacement: true, Published: []uint16{81}}, program{0, "0.0.0.0:81"}, "30s: ready without 80"},
		"other ports do not":         {PortCheck{Ports: one, Replacement: true}, program{0, "0.0.0.0:81"}, "5m0s: no connection"},
		"former port":                {PortCheck{Ports: []assignment.PortCheck{{Port: 80, FormerPort: 81}}}, program{0, "0.0.0.0:81"}, "0s: passed"},
		"never listens":              {PortCheck{Ports: one}, program{}, "5m0s: no connection to route port 80 within 5m0s: connection refused; correct"},
		"second port closed":         {PortCheck{Ports: two}, program{0, "0.0.0.0:80"}, "5m0s: no connection to route port 81 within"},
		"running task":               {PortCheck{Ports: one, Started: true}, program{}, "10s: no connection to route port 80 within 10s"},
		"own timeout":                {PortCheck{Ports: patient}, program{0, "127.0.0.1:80"}, "20m0s: no connection to route port 80 within 20m0s"},
		"fills a volume on loopback": {PortCheck{Ports: one, Stateful: true}, program{0, "127.0.0.1:80"}, "5m0s: no connection to route port 80 within 5m0s"},
		"new volume": {
			PortCheck{Ports: one, NewVolumes: []string{"data"}},
			program{},
			"5m0s: no connection to route port 80 within 5m0s: connection refused; correct the route's port, or allow more time with the " +
				"route option port_check; the new volume data may be only partly initialized",
		},
		"other port": {
			PortCheck{Ports: one},
			program{0, "127.0.0.11:41234 0.0.0.0:3000 [::]:3000"},
			"5m0s: no connection to route port 80 within 5m0s: connection refused; the container listens on 3000; correct",
		},
		"loopback": {
			PortCheck{Ports: one},
			program{time.Minute, "127.0.0.1:80"},
			"1m10s: no connection to route port 80 within 10s: the container listens on it only at 127.0.0.1; make the program listen on 0.0.0.0",
		},
		"only IPv6":               {PortCheck{Ports: one}, program{0, "[::]:80"}, "10s: no connection to route port 80 within 10s: the container listens on it only at its IPv6"},
		"address of its hostname": {PortCheck{Ports: one}, program{0, "10.0.1.5:80"}, "10s: no connection to route port 80 within 10s"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := test.program.run(t.Context(), test.check); !strings.HasPrefix(got, test.want) {
					t.Errorf("got  %s\nwant %s", got, test.want)
				}
			})
		})
	}
}

func TestPublishedPortsAreReadFromTheSockets(t *testing.T) {
	for sockets, want := range map[string]string{
		"[::]:6379":      "0s: passed",
		"10.0.1.5:6379":  "0s: passed",
		"127.0.0.1:6379": "10s: ",
		"0.0.0.0:6380":   "5m0s: ",
	} {
		synctest.Test(t, func(t *testing.T) {
			check := PortCheck{Ports: []assignment.PortCheck{{Port: 6379, Published: true}}, Stateful: true}
			got := program{sockets: sockets}.run(t.Context(), check)
			hasRemedy := strings.HasSuffix(got, "stop publishing the port")
			if !strings.HasPrefix(got, want) || got != want && !hasRemedy {
				t.Errorf("%s: got %q, want %q", sockets, got, want)
			}
		})
	}
}
