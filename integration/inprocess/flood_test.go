package inprocess

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	"shoal/integration/harness"
	"shoal/internal/limit"
	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

// flood is somebody who wants a manager to have no time for others. Each comes
// from an address of its own.
type flood struct {
	t    *testing.T
	to   *machine
	from string
	// size is a tenth of the full flood in make test, where only the answers count.
	size    func(full int) int
	mallory *tls.Config // with a certificate for clients
	worker  *tls.Config // with a worker's
}

// floods are the ways to try it. Each returns when it has seen that it was
// refused as it should be, and holds on to what it has until release.
func floods() []struct {
	name   string
	reason limit.Reason // that is counted; empty: none
	run    func(f *flood) (release func())
} {
	return []struct {
		name   string
		reason limit.Reason
		run    func(f *flood) (release func())
	}{
		{"connections that say nothing", limit.ReasonAddress, (*flood).silent},
		{"slow headers", "", (*flood).slowHeaders},
		{"large bodies", limit.ReasonSize, (*flood).largeBodies},
		{"nested JSON", limit.ReasonJSON, (*flood).nestedJSON},
		{"requests as fast as they go", "", (*flood).requests},
		{"streams opened and reset", "", (*flood).resets},
		{"guessed join tokens", limit.ReasonGuesses, (*flood).guesses},
		{"certificates of nobody", limit.ReasonHandshakes, (*flood).certificates}, // last: its address is not heard afterwards
	}
}

// TestFloods sends every flood to a manager, while a client on its socket and one
// with a certificate work as always: all that they ask for has to succeed. With
// SHOAL_CHAOS=1 the floods are ten times as large, and it tells what the clients
// felt, beside what they felt before; SHOAL_ROUNDS says how often.
func TestFloods(t *testing.T) {
	chaos := os.Getenv("SHOAL_CHAOS") != ""
	rounds, _ := strconv.Atoi(os.Getenv("SHOAL_ROUNDS")) // else one
	c := form(t, 1, 0)
	m := c.machines[0]
	f := &flood{t: t, to: m, mallory: m.certificateOf(t, "mallory"), worker: m.workerCertificate()}
	f.size = func(full int) int { return full / 10 }
	users := []*client.Client{m.api, m.clientOf(t, "alice")}
	work := func() { usual(t, users, 5) }
	if chaos {
		f.size = func(full int) int { return full }
		work = func() { // with an account that has used up nothing
			users[1] = m.clientOf(t, fmt.Sprint("alice", time.Now().UnixNano()))
			t.Logf("  %s", usual(t, users, 40))
		}
	}
	for round := range max(1, rounds) {
		t.Log("before")
		work()
		for i, flood := range floods() {
			t.Log(flood.name)
			f.from = fmt.Sprint(m.addr[:strings.LastIndex(m.addr, ".")], ".", 50+(10*round+i)%200)
			before := m.refused(flood.reason)
			release := flood.run(f)
			work()
			release()
			if flood.reason != "" && m.refused(flood.reason) == before {
				t.Errorf("%s: nothing was counted as refused for %s", flood.name, flood.reason)
			}
		}
	}
}

// usual is what clients do all day, n times. It returns how long each took.
func usual(t *testing.T, users []*client.Client, n int) string {
	t.Helper()
	var told []string
	for i, user := range users {
		var reads, writes times
		for range n {
			began := time.Now()
			if _, err := user.NodeList(t.Context(), swarm.NodeListOptions{}); err != nil {
				t.Errorf("client %d: list nodes: %v", i, err)
			}
			reads.since(began)
			began = time.Now()
			made, err := user.ConfigCreate(t.Context(), swarm.ConfigSpec{Annotations: swarm.Annotations{Name: fmt.Sprint("c", began.UnixNano())}, Data: []byte("x")})
			if err != nil {
				t.Errorf("client %d: create a config: %v", i, err)
			}
			writes.since(began)
			if err := user.ConfigRemove(t.Context(), made.ID); err != nil {
				t.Errorf("client %d: remove a config: %v", i, err)
			}
		}
		told = append(told, fmt.Sprintf("%s: reads %s, writes %s", []string{"socket", "TCP"}[i], reads, writes))
	}
	return strings.Join(told, "; ")
}

// dial connects from the flood's own address.
func (f *flood) dial() (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(f.from)}, Timeout: harness.Patience}
	return d.DialContext(f.t.Context(), "tcp", f.to.addr+":2377")
}

// secure does so with TLS, and waits until the other end has accepted it.
func (f *flood) secure(c *tls.Config, protocol string) (*tls.Conn, error) {
	raw, err := f.dial()
	if err != nil {
		return nil, err
	}
	c = c.Clone()
	c.InsecureSkipVerify, c.NextProtos = true, []string{protocol}
	conn := tls.Client(raw, c)
	if err := errors.Join(conn.SetDeadline(time.Now().Add(harness.Patience)), conn.HandshakeContext(f.t.Context())); err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}

// silent opens connections and leaves it at that.
func (f *flood) silent() (release func()) {
	var open []net.Conn
	for range f.size(5000) {
		conn, err := f.dial()
		if err != nil {
			f.t.Errorf("dial: %v", err) // the kernel takes them; it is for shoal to close them
			break
		}
		open = append(open, conn)
	}
	return func() {
		for _, conn := range open {
			conn.Close()
		}
	}
}

// slowHeaders begins requests and never ends them.
func (f *flood) slowHeaders() (release func()) {
	var open []net.Conn
	for range limit.ConnectionsPerCaller + f.size(500) {
		conn, err := f.secure(f.mallory, "http/1.1")
		if err != nil {
			continue // refused
		}
		_, _ = io.WriteString(conn, "GET /nodes HTTP/1.1\r\nHost: x\r\nX-Slow: ") // fails if it was refused
		open = append(open, conn)
	}
	return func() {
		for _, conn := range open {
			conn.Close()
		}
	}
}

// ask sends a request and returns the answer, which may come before the request
// has been sent.
func (f *flood) ask(head string, body io.Reader) (status int, text string) {
	conn, err := f.secure(f.mallory, "http/1.1")
	if err != nil {
		f.t.Errorf("connect: %v", err)
		return 0, ""
	}
	defer conn.Close()
	var sent sync.WaitGroup
	defer sent.Wait()
	defer conn.Close()
	sent.Go(func() {
		_, _ = io.WriteString(conn, head+"Host: x\r\nContent-Type: application/json\r\n\r\n") // the answer says what came of it
		_, _ = io.Copy(conn, body)
	})
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		f.t.Errorf("%s: %v", strings.TrimSpace(head), err)
		return 0, ""
	}
	defer answer.Body.Close()
	said, _ := io.ReadAll(answer.Body) // the status counts
	return answer.StatusCode, string(said)
}

// refusedWith asks several times at once, and wants the same answer each time.
func (f *flood) refusedWith(status int, text, head string, body func() io.Reader) {
	var all sync.WaitGroup
	for range f.size(50) {
		all.Go(func() {
			if got, said := f.ask(head, body()); got != status || !strings.Contains(said, text) {
				f.t.Errorf("%s: answered %d %s, want %d %s", strings.TrimSpace(head), got, said, status, text)
			}
		})
	}
	all.Wait()
}

func (f *flood) largeBodies() (release func()) {
	const size = 100 << 20
	f.refusedWith(http.StatusRequestEntityTooLarge, "larger than 4194304 bytes", fmt.Sprintf("POST /configs/create HTTP/1.1\r\nContent-Length: %d\r\n", size),
		func() io.Reader { return io.LimitReader(zeros{}, size) })
	return func() {}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

func (f *flood) nestedJSON() (release func()) {
	body := strings.Repeat(`{"Labels":`, 100_000)
	f.refusedWith(http.StatusBadRequest, "more than 64 levels deep", fmt.Sprintf("POST /services/create HTTP/1.1\r\nContent-Length: %d\r\n", len(body)),
		func() io.Reader { return strings.NewReader(body) })
	return func() {}
}

// background runs something until release.
func (f *flood) background(n int, run func(ctx context.Context)) (release func()) {
	ctx, cancel := context.WithCancel(f.t.Context())
	var all sync.WaitGroup
	for range n {
		all.Go(func() {
			for ctx.Err() == nil {
				run(ctx)
			}
		})
	}
	return func() { cancel(); all.Wait() }
}

// requests asks without a pause on as many connections as there may be.
func (f *flood) requests() (release func()) {
	return f.background(f.size(limit.ConnectionsPerCaller), func(ctx context.Context) {
		conn, err := f.secure(f.mallory, "http/1.1")
		if err != nil {
			return
		}
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		answers := bufio.NewReader(conn)
		for ctx.Err() == nil {
			_, _ = io.WriteString(conn, "GET /nodes HTTP/1.1\r\nHost: x\r\n\r\n")
			answer, err := http.ReadResponse(answers, nil)
			if err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, answer.Body)
			answer.Body.Close()
			if answer.StatusCode != http.StatusOK && answer.StatusCode != http.StatusTooManyRequests {
				f.t.Errorf("GET /nodes: %s", answer.Status)
			}
		}
	})
}

// resets opens streams and resets them at once, as in CVE-2023-44487. It goes on
// until the manager hangs up.
func (f *flood) resets() (release func()) {
	frame := func(kind, flags byte, stream uint32, payload ...byte) []byte {
		n := len(payload)
		return append([]byte{byte(n >> 16), byte(n >> 8), byte(n), kind, flags, byte(stream >> 24), byte(stream >> 16), byte(stream >> 8), byte(stream)}, payload...)
	}
	conn, err := f.secure(f.worker, "h2")
	if err != nil {
		f.t.Errorf("connect as a worker: %v", err)
		return func() {}
	}
	defer conn.Close()
	go func() { _, _ = io.Copy(io.Discard, conn) }() // ends with the connection
	_, err = conn.Write(append([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), frame(4, 0, 0)...))
	stream := uint32(1)
	for ; err == nil && stream < 10_000_000; stream += 2 {
		var both []byte
		both = append(both, frame(1, 5, stream, 0x83, 0x84, 0x87, 0x01, 1, 'x')...) // POST / with :authority x
		_, err = conn.Write(append(both, frame(3, 0, stream, 0, 0, 0, 8)...))
	}
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		f.t.Errorf("%d streams were opened and reset, and the connection is still there", stream/2)
	}
	return func() {}
}

// guesses tries join tokens that have the right form.
func (f *flood) guesses() (release func()) {
	right := f.to.token(swarm.NodeRoleWorker)
	for i := range f.size(200) {
		conn, err := f.secure(&tls.Config{}, pki.JoinProtocol) //nolint:gosec // an attacker's
		if err != nil {
			f.t.Errorf("connect: %v", err)
			break
		}
		secret := fmt.Sprintf("%025d", i)
		body, _ := json.Marshal(pki.JoinRequest{Token: right[:len(right)-len(secret)] + secret})
		_, _ = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", pki.JoinPath, len(body), body)
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		// One guess more is looked at every 12 s.
		if err != nil || answer.StatusCode != http.StatusBadRequest && answer.StatusCode != http.StatusTooManyRequests {
			f.t.Errorf("guess %d: %v, %v; want it refused", i+1, answer, err)
		}
		conn.Close()
	}
	return func() {}
}

// certificates shows one that nobody has signed, until it is not looked at any more.
func (f *flood) certificates() (release func()) {
	root, err := pki.NewRoot(time.Now())
	if err != nil {
		f.t.Fatal(err)
	}
	forged := f.forge(root)
	before := f.to.refused(limit.ReasonHandshakes)
	for i := 0; i < limit.BadHandshakes+f.size(2000) || i < 10_000 && f.to.refused(limit.ReasonHandshakes) == before; i++ {
		if conn, err := f.secure(forged, "h2"); err == nil {
			if _, err := io.Copy(io.Discard, conn); err == nil {
				f.t.Error("a forged certificate was let in")
			}
			conn.Close()
		}
	}
	return func() {}
}

func (f *flood) forge(root *pki.Root) *tls.Config {
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		f.t.Fatal(err)
	}
	certPEM, err := root.Sign(csrPEM, pki.Identity{NodeID: f.to.id(), Role: pki.RoleManager, ClusterID: "c1"}, time.Hour, time.Now())
	if err != nil {
		f.t.Fatal(err)
	}
	own, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		f.t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{own}, MinVersion: tls.VersionTLS13}
}

// workerCertificate joins as a worker, and does nothing else.
func (m *machine) workerCertificate() *tls.Config {
	m.t.Helper()
	token, err := pki.ParseToken(m.token(swarm.NodeRoleWorker))
	if err != nil {
		m.t.Fatal(err)
	}
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		m.t.Fatal(err)
	}
	given, err := pki.FetchJoin(m.t.Context(), m.addr+":2377", token, pki.JoinRequest{Level: state.Level, CSR: csrPEM, Addr: ":2377", GossipAddr: ":7946", Hostname: "flood"})
	if err != nil {
		m.t.Fatal(err)
	}
	own, err := tls.X509KeyPair(given.Certificate, keyPEM)
	if err != nil {
		m.t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{own}, MinVersion: tls.VersionTLS13}
}

// metrics is what Prometheus would read from m.
func (m *machine) metrics() []byte {
	m.t.Helper()
	local := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: m.dialSocket}}
	answer, err := local.Get("http://shoal/shoal/v1/metrics")
	if err != nil {
		m.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		m.t.Fatal(err)
	}
	return text
}

// refused is how often m has refused something for a reason.
func (m *machine) refused(reason limit.Reason) string {
	m.t.Helper()
	for line := range bytes.Lines(m.metrics()) {
		if value, ok := strings.CutPrefix(string(line), fmt.Sprintf("shoal_limit_rejected_total{reason=%q} ", reason)); ok {
			return value
		}
	}
	return ""
}
