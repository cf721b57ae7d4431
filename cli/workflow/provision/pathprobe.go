package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// This file finds out at which addresses hosts reach each other before they form a cluster.
// An agent on each host listens on the cluster port, and dials the others. A listener responds with
// a random ID, because the same private address can belong to different machines in different networks.

// dialTimeout allows for two lost SYN packets on a slow link.
const dialTimeout = 5 * time.Second

// listenForProbes is the first request to an agent. Without an ID, the agent only dials.
type listenForProbes struct {
	Addr string
	ID   string
}

// probeTarget is a listener that an agent dials.
type probeTarget struct {
	Addr netip.AddrPort
	ID   string
}

// probeResult is the outcome of dialing a target.
type probeResult struct {
	Reached   bool
	RoundTrip time.Duration // 0 if unknown
}

type response struct {
	Err     string
	Reached []bool // for each target
	// RoundTrips is missing from the response of version 1.1.
	RoundTrips []time.Duration
}

// ServeProbes is the agent. It reads a Listen and a list of targets, responds to each, and ends with its input.
func ServeProbes(ctx context.Context, in io.Reader, out io.Writer) error {
	requests := json.NewDecoder(in)
	responses := json.NewEncoder(out)
	var listen listenForProbes
	if err := requests.Decode(&listen); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	if listen.ID != "" {
		listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", listen.Addr)
		if err != nil {
			return responses.Encode(response{Err: err.Error()})
		}
		var accepting sync.WaitGroup
		defer accepting.Wait()
		defer listener.Close()
		accepting.Go(func() { identify(listener, listen.ID) })
	}
	if err := responses.Encode(response{}); err != nil {
		return err
	}
	for {
		var targets []probeTarget
		if err := requests.Decode(&targets); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read the targets: %w", err)
		}
		if err := responses.Encode(dialAll(ctx, targets)); err != nil {
			return err
		}
	}
}

func identify(listener net.Listener, id string) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		_, _ = io.WriteString(conn, id) // the dialer reports a failure
		_ = conn.Close()
	}
}

func dialAll(ctx context.Context, targets []probeTarget) response {
	const maxDials = 256
	r := response{Reached: make([]bool, len(targets)), RoundTrips: make([]time.Duration, len(targets))}
	var dials errgroup.Group
	dials.SetLimit(maxDials)
	for i, target := range targets {
		dials.Go(func() error {
			result := fastest(ctx, target)
			r.Reached[i] = result.Reached
			r.RoundTrips[i] = result.RoundTrip
			return nil
		})
	}
	_ = dials.Wait() // no dial returns an error
	return r
}

// fastest dials several times, because a lost packet or a busy host only adds to a round trip.
func fastest(ctx context.Context, target probeTarget) probeResult {
	const samples = 3
	best := dialProbe(ctx, target)
	for i := 1; i < samples && best.Reached; i++ {
		if next := dialProbe(ctx, target); next.Reached {
			best.RoundTrip = min(best.RoundTrip, next.RoundTrip)
		}
	}
	return best
}

// dialProbe connects from this computer to an agent.
func dialProbe(ctx context.Context, target probeTarget) probeResult {
	began := time.Now()
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", target.Addr.String())
	if err != nil {
		return probeResult{}
	}
	defer conn.Close()
	roundTrip := time.Since(began)
	if err := conn.SetDeadline(time.Now().Add(dialTimeout)); err != nil {
		return probeResult{}
	}
	id := make([]byte, len(target.ID))
	_, err = io.ReadFull(conn, id)
	return probeResult{Reached: err == nil && string(id) == target.ID, RoundTrip: roundTrip}
}

// probeAgent controls Serve on another host.
type probeAgent struct {
	conn      io.ReadWriteCloser
	responses *json.Decoder
}

// startProbeAgent returns when the agent at the other end of conn listens. It closes conn if it fails.
func startProbeAgent(conn io.ReadWriteCloser, listen listenForProbes) (*probeAgent, error) {
	a := &probeAgent{conn: conn, responses: json.NewDecoder(conn)}
	if _, err := a.call(listen); err != nil {
		_ = conn.Close() // the first error has the reason
		return nil, err
	}
	return a, nil
}

// Dial reports for each target whether the agent's host reaches it.
func (a *probeAgent) Dial(targets []probeTarget) ([]probeResult, error) {
	r, err := a.call(targets)
	if err == nil && len(r.Reached) != len(targets) {
		return nil, fmt.Errorf("got %d results for %d targets", len(r.Reached), len(targets))
	}
	results := make([]probeResult, len(r.Reached))
	for i := range results {
		results[i].Reached = r.Reached[i]
		if i < len(r.RoundTrips) {
			results[i].RoundTrip = r.RoundTrips[i]
		}
	}
	return results, err
}

// Stop returns when the agent has released its port.
func (a *probeAgent) Stop() {
	if half, ok := a.conn.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, a.conn) // ends when the agent does
	}
	_ = a.conn.Close() // the results are complete
}

func (a *probeAgent) call(request any) (response, error) {
	if err := json.NewEncoder(a.conn).Encode(request); err != nil {
		return response{}, err
	}
	var r response
	if err := a.responses.Decode(&r); err != nil {
		return response{}, err
	}
	if r.Err != "" {
		return r, errors.New(r.Err)
	}
	return r, nil
}
