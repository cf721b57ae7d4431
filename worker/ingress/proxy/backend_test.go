package proxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"strings"
	"testing"
	"time"
)

const okResponse = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

// scriptedTask is a proxy with one task, whose side of each connection the test plays.
type scriptedTask struct {
	t        *testing.T
	proxy    *Proxy
	service  Service
	listener *net.TCPListener
	client   *http.Client
}

func newScriptedTask(t *testing.T, route string) *scriptedTask {
	l := must(net.Listen("tcp", "127.0.0.1:0")).(*net.TCPListener)
	t.Cleanup(func() { l.Close() })
	l.SetDeadline(time.Now().Add(20 * time.Second))
	s := &scriptedTask{t: t, listener: l, service: service("web", portOf(l), route)}
	s.proxy = start(t, table(s.service))
	s.client = clientOf(t, listen(s.proxy, false), false)
	return s
}

func (s *scriptedTask) transport() *http.Transport {
	b := s.proxy.index.Load().pools["web"].backends["web.1"]
	r := s.service.Routes[0]
	return b.transport(transportKey{protocol: r.Protocol, timeout: r.Timeout})
}

// begin sends a request, and returns a function that waits for its outcome.
func (s *scriptedTask) begin(ctx context.Context, method string) func() string {
	result := make(chan string, 1)
	go func() {
		result <- outcome(s.client.Do(must(http.NewRequestWithContext(ctx, method, "http://h/", nil))))
	}()
	return func() string { return <-result }
}

func (s *scriptedTask) get() func() string { return s.begin(s.t.Context(), http.MethodGet) }

func (s *scriptedTask) accept() taskConn {
	conn := must(s.listener.Accept())
	s.t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(20 * time.Second))
	return taskConn{Conn: conn, reader: bufio.NewReader(conn)}
}

// idleConn returns a new connection that has served one request.
func (s *scriptedTask) idleConn() taskConn {
	result := s.get()
	conn := s.accept()
	conn.respond(okResponse)
	equal(s.t, "response on a new connection", result(), "200 ok")
	return conn
}

type taskConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c taskConn) respond(text string) {
	must(http.ReadRequest(c.reader))
	io.WriteString(c, text)
}

// isClosed waits for less than backendIdleTime, and is false if a request arrives.
func (c taskConn) isClosed() bool {
	c.SetDeadline(time.Now().Add(backendIdleTime - time.Second))
	_, err := c.reader.ReadByte()
	return err != nil && !isTimeout(err)
}

func TestConnectionIsReusedOnlyAfterACleanResponse(t *testing.T) {
	for name, c := range map[string]struct {
		method, response, want string
		isReused               bool
	}{
		"length":          {"GET", okResponse, "200 ok", true},
		"chunks":          {"GET", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", "200 ok", true},
		"no content":      {"OPTIONS", "HTTP/1.1 204 No Content\r\n\r\n", "204 ", true},
		"head":            {"HEAD", strings.TrimSuffix(okResponse, "ok"), "200 ", true},
		"head with body":  {"HEAD", okResponse, "200 ", false},
		"two responses":   {"GET", okResponse + okResponse, "200 ok", false},
		"close":           {"GET", "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok", "200 ok", false},
		"HTTP/1.0":        {"GET", "HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nok", "200 ok", false},
		"two lengths":     {"GET", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\nok", "502 Bad Gateway\n", false},
		"unasked upgrade": {"GET", "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n", "502 Bad Gateway\n", false},
		"invalid status":  {"GET", "HTTP/1.1 099 Low\r\n\r\n", "502 Bad Gateway\n", false},
		"large header":    {"GET", "HTTP/1.1 200 OK\r\nA: " + strings.Repeat("a", maxResponseHeaderBytes) + "\r\n\r\n", "502 Bad Gateway\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedTask(t, "h")
			result := s.begin(t.Context(), c.method)
			conn := s.accept()
			conn.respond(c.response)
			equal(t, "response", result(), c.want)
			if !c.isReused {
				equal(t, "closed", conn.isClosed(), true)
				return
			}
			result = s.get()
			conn.respond(okResponse)
			equal(t, "next response", result(), "200 ok")
		})
	}
}

func TestUnsolicitedResponseReachesNoClient(t *testing.T) {
	s := newScriptedTask(t, "h")
	conn := s.idleConn()
	io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nsecret")
	equal(t, "closed without a request", conn.isClosed(), true)
	s.idleConn()
}

func TestClosedIdleConnectionFailsNoRequest(t *testing.T) {
	s := newScriptedTask(t, "h")
	s.idleConn().Close()
	conn := s.idleConn()
	result := s.get()
	conn.respond("")
	conn.Close()
	s.accept().respond(okResponse)
	equal(t, "closed as the request arrives", result(), "200 ok")
	equal(t, "failures", failures(s.proxy)[0], "0/3")
}

func TestResponseKeepsHintsAndTrailers(t *testing.T) {
	s := newScriptedTask(t, "h")
	var hints string
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got1xxResponse: func(status int, h textproto.MIMEHeader) error {
		hints = fmt.Sprint(status, " ", h.Get("Link"))
		return nil
	}})
	go func() {
		s.accept().respond("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" +
			"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: Sum\r\n\r\n2\r\nok\r\n0\r\nSum: 1\r\n\r\n")
	}()
	res := must(s.client.Do(must(http.NewRequestWithContext(ctx, http.MethodGet, "http://h/", nil))))
	equal(t, "response", outcome(res, nil), "200 ok")
	equal(t, "hints", hints, "103 </a>")
	equal(t, "trailer", res.Trailer.Get("Sum"), "1")
}

func TestBodyIsNotLimitedLikeAHeader(t *testing.T) {
	s := newScriptedTask(t, "h")
	body := strings.Repeat("a", 2*maxResponseHeaderBytes)
	result := s.get()
	conn := s.accept()
	conn.respond("HTTP/1.0 200 OK\r\n\r\n" + body)
	conn.Close()
	equal(t, "whole", result() == "200 "+body, true)
}

func TestTruncatedBodyIsAnErrorForTheClient(t *testing.T) {
	s := newScriptedTask(t, "h")
	result := s.get()
	conn := s.accept()
	conn.respond("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n")
	conn.Close()
	equal(t, "outcome", result(), io.ErrUnexpectedEOF.Error())
}

func TestLeavingClientClosesTheConnection(t *testing.T) {
	for _, sent := range []string{"", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\no"} {
		s := newScriptedTask(t, "h")
		conn := s.idleConn()
		ctx, cancel := context.WithCancel(t.Context())
		result := s.begin(ctx, http.MethodGet)
		conn.respond(sent)
		cancel()
		result()
		equal(t, "closed after "+sent, conn.isClosed(), true)
	}
}

func TestTimeoutAppliesOnlyToTheHeader(t *testing.T) {
	t.Parallel()
	s := newScriptedTask(t, "h,timeout=1s")
	result := s.get()
	conn := s.accept()
	conn.respond(strings.TrimSuffix(okResponse, "k"))
	<-time.After(1200 * time.Millisecond)
	io.WriteString(conn, "k")
	equal(t, "slow body", result(), "200 ok")
	result = s.get()
	conn.respond("")
	equal(t, "slow header", result(), "504 Gateway Timeout\n")
	equal(t, "closed", conn.isClosed(), true)
}

func TestIdleConnectionExpires(t *testing.T) {
	s := newScriptedTask(t, "h")
	s.transport().IdleConnTimeout = time.Millisecond
	equal(t, "closed", s.idleConn().isClosed(), true)
}

func TestWithdrawnTaskKeepsNoConnection(t *testing.T) {
	s := newScriptedTask(t, "h")
	result := s.get()
	busy := s.accept()
	must(busy.reader.Peek(1)) // or the request could take the next connection
	idle := s.idleConn()
	withdrawn := service("web", portOf(s.listener), "h")
	withdrawn.Tasks[0].Serving = false
	s.proxy.Set(table(withdrawn))
	equal(t, "the idle one is closed", idle.isClosed(), true)
	busy.respond(okResponse)
	equal(t, "response", result(), "200 ok")
	equal(t, "the busy one is closed", busy.isClosed(), true)
}

func TestRequestDoesNotDependOnItsSlowDial(t *testing.T) {
	s := newScriptedTask(t, "h")
	dialing := make(chan struct{})
	proceed := make(chan struct{})
	beforeDial(s.proxy, s.service, func(*backend) error {
		dialing <- struct{}{}
		<-proceed
		return nil
	})
	ctx, cancel := context.WithCancel(t.Context())
	abandoned := s.begin(ctx, http.MethodGet)
	<-dialing
	cancel()
	abandoned()
	eventually(t, "the request to end", func() bool { return s.proxy.Report().Services["web"].InFlight == 0 })

	result := s.get()
	<-dialing
	proceed <- struct{}{} // for the dial that has waited longest
	s.accept().respond(okResponse)
	equal(t, "response on the connection of another request", result(), "200 ok")
	close(proceed)
}

func TestInvalidHeaderIsNotSent(t *testing.T) {
	p := start(t, table(service("web", application(t, echo), "h")))
	for _, header := range []string{"A:1\r\nB: 2", "A:\x00", "A B:1"} {
		equal(t, header, call(p, "http://h/", header).Code, http.StatusBadGateway)
	}
}
