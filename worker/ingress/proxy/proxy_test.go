package proxy

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/pires/go-proxyproto"

	"shoal/core/assignment"
)

// stream responds at once, and then returns each line that it receives.
func stream(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != "" {
		conn := websocket.NetConn(r.Context(), must(websocket.Accept(w, r, nil)), websocket.MessageText)
		defer conn.Close()
		io.Copy(conn, conn)
		return
	}
	control := http.NewResponseController(w)
	control.EnableFullDuplex()
	w.Header().Set("Content-Type", r.Header.Get("Content-Type"))
	w.Header().Set("Protocol", r.Proto)
	control.Flush()
	for lines := bufio.NewScanner(r.Body); lines.Scan(); control.Flush() {
		fmt.Fprintln(w, lines.Text())
	}
	w.Header().Set(http.TrailerPrefix+"Grpc-Status", "5")
}

func openWebSocket(t *testing.T, addr, url string) net.Conn {
	conn, _, err := websocket.Dial(t.Context(), url, &websocket.DialOptions{HTTPClient: clientOf(t, addr, false)})
	t.Cleanup(func() { conn.CloseNow() })
	return websocket.NetConn(t.Context(), must(conn, err), websocket.MessageText)
}

func ping(w io.Writer, r io.Reader) bool {
	fmt.Fprintln(w, "data: ping")
	line, _ := bufio.NewReader(r).ReadString('\n')
	return line == "data: ping\n"
}

func TestStreamsSurviveTableChanges(t *testing.T) {
	t.Parallel()
	encrypted := httptest.NewUnstartedServer(http.HandlerFunc(stream))
	encrypted.EnableHTTP2 = true
	encrypted.StartTLS()
	t.Cleanup(encrypted.Close)
	s := service("web", application(t, stream), "h,tls=auto,timeout=1s", "h/grpc,protocol=h2c", "h/secure,protocol=https")
	s.Routes[2].Port = uint16(portOf(encrypted.Listener))
	tab := table(s)
	tab.Credentials = map[string]assignment.Credential{"certificate/h": {Data: bundle("h")}}
	p := start(t, tab)
	p.server.ReadHeaderTimeout = time.Second
	plain, secure := listen(p, false), listen(p, true)

	streams := map[string]func() bool{}
	for url, addr := range map[string]string{"wss://h/": secure, "ws://h/grpc": plain, "ws://h/secure": plain} {
		conn := openWebSocket(t, addr, url)
		streams[url] = func() bool { return ping(conn, conn) }
	}
	for i, tc := range []struct {
		addr, url, contentType, protocol string
		http2                            bool
	}{
		{secure, "https://h/", "text/event-stream", "HTTP/1.1", false},
		{secure, "https://h/", "text/event-stream", "HTTP/1.1", true},
		{secure, "https://h/secure", "application/grpc", "HTTP/2.0", true},
		{plain, "http://h/grpc", "application/grpc", "HTTP/2.0", true},
	} {
		client := clientOf(t, tc.addr, tc.http2)
		short := must(client.Post(tc.url, tc.contentType, strings.NewReader("a\n")))
		equal(t, tc.url, outcome(short, nil), "200 a\n")
		equal(t, "trailer", short.Trailer.Get("Grpc-Status"), "5")
		equal(t, "protocol", short.Header.Get("Protocol"), tc.protocol)
		r, w := io.Pipe()
		defer w.Close()
		res := must(client.Post(tc.url, tc.contentType, r))
		streams[fmt.Sprint(i, tc.url)] = func() bool { return ping(w, res.Body) }
	}
	changes := time.Tick(15 * time.Millisecond) // in all, longer than both timeouts
	for i := range 100 {
		<-changes
		changed := service("web", 1, fmt.Sprint("h/", i))
		changed.Tasks[0].Serving = i%2 == 0
		p.Set(table(changed))
		for name, works := range streams {
			if !works() {
				t.Fatalf("%s ended at change %d", name, i)
			}
		}
	}
	equal(t, "new request for a withdrawn task", call(p, "http://h/99").Code, 503)
	s.Tasks = []Task{task("another with the same address")}
	p.Set(table(s))
	eventually(t, "the end of the removed task's requests", func() bool { return p.Report().Services["web"].InFlight == 0 })
}

func TestTaskEndsStreamOfSilentClient(t *testing.T) {
	port := application(t, func(w http.ResponseWriter, r *http.Request) {
		r.Body.Read(make([]byte, 1))
		if r.URL.Path == "/crash" {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, "last")
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "5")
	})
	client := clientOf(t, listen(start(t, table(service("web", port, "h,protocol=h2c"))), false), true)
	client.Timeout = 10 * time.Second
	for path, want := range map[string]string{"/": "200 last5", "/crash": "502 Bad Gateway\n"} {
		r, w := io.Pipe()
		go fmt.Fprint(w, "x")
		res := must(client.Post("http://h"+path, "application/grpc", r))
		got := outcome(res, nil)
		equal(t, path, got+res.Trailer.Get("Grpc-Status"), want)
	}
}

func TestUploads(t *testing.T) {
	port := application(t, func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		switch r.URL.Path {
		case "/refuse":
			conn, _, _ := control.Hijack()
			fmt.Fprint(conn, "HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\nConnection: close\r\n\r\nno")
			conn.Close()
			return
		case "/early":
			control.EnableFullDuplex()
			control.Flush()
		}
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, n)
	})
	addr := listen(start(t, table(service("web", port, "h", "h/small,max_body=1k"))), false)
	data := make([]byte, 4_000_000)
	for _, http2 := range []bool{false, true} {
		client := clientOf(t, addr, http2)
		for path, want := range map[string]string{"/early": "200 4000000", "/refuse": "403 no", "/small": "413 Request Entity Too Large\n"} {
			for range 5 {
				for _, body := range []io.Reader{bytes.NewReader(data), io.MultiReader(bytes.NewReader(data))} { // the second has no length
					equal(t, fmt.Sprintf("%s, HTTP/2 %t, %T", path, http2, body), outcome(client.Post("http://h"+path, "", body)), want)
				}
			}
		}
		equal(t, "closed after a complete upload", must(client.Post("http://h/", "", bytes.NewReader(data))).Close, false)
	}
}

func TestHandoverLosesNoRequest(t *testing.T) {
	t.Parallel()
	tab := table(service("web", application(t, echo), "h"))
	socket := must(net.Listen("tcp", "127.0.0.1:0")).(*net.TCPListener)
	defer socket.Close()
	file := must(socket.File())
	defer file.Close()
	var load, servers sync.WaitGroup
	var done atomic.Bool
	var sent, served atomic.Uint64
	for i := range 8 {
		client := clientOf(t, socket.Addr().String(), i < 2)
		load.Go(func() {
			defer client.CloseIdleConnections()
			for ; !done.Load(); sent.Add(1) {
				equal(t, "response", outcome(client.Post("http://h/", "", strings.NewReader("body"))), "200 /body")
			}
		})
	}
	for i := range 30 {
		p, l := start(t, tab), must(net.FileListener(file))
		servers.Go(func() { equal(t, "Serve", p.Serve(l, false), nil) })
		var n uint64
		count := func() uint64 {
			for _, r := range p.TakeRequests() {
				n += r.Total.Requests
			}
			return n
		}
		eventually(t, "requests", func() bool { return count() >= 100 })
		if i == 29 {
			done.Store(true)
			load.Wait()
		}
		servers.Go(func() {
			equal(t, "Shutdown", p.Shutdown(t.Context()), nil)
			served.Add(count())
		})
	}
	servers.Wait()
	equal(t, "requests", served.Load(), sent.Load())
}

func TestShutdownWaitsForWebSockets(t *testing.T) {
	t.Parallel()
	p := start(t, table(service("web", application(t, stream), "h")))
	conn := openWebSocket(t, listen(p, false), "ws://h/")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error)
	go func() { done <- p.Shutdown(ctx) }()
	select {
	case err := <-done:
		t.Fatalf("Shutdown returned %v", err)
	case <-time.After(closeNotice + 200*time.Millisecond):
	}
	equal(t, "open", ping(conn, conn), true)
	cancel()
	equal(t, "cancelled", errors.Is(<-done, context.Canceled), true)
	eventually(t, "the connection to close", func() bool { return p.clients.total.Load() == 0 })
}

const rawRequest = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"

func dial(t *testing.T, addr string) net.Conn {
	conn := must(net.Dial("tcp", addr))
	t.Cleanup(func() { conn.Close() })
	return conn
}

// send returns the status and the client's address as the application got it.
func send(conn net.Conn, text string) string {
	fmt.Fprint(conn, text)
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return "closed"
	}
	return strings.TrimSpace(fmt.Sprint(res.StatusCode, " ", res.Header.Get("Got-X-Real-Ip")))
}

func TestProxyProtocol(t *testing.T) {
	tab := table(service("web", application(t, echo), "h,tls=auto,allow_http"))
	tab.Credentials = map[string]assignment.Credential{"certificate/h": {Data: bundle("h")}}
	p := start(t, tab)
	p.clients.maxEach = 1
	addr := listen(p, false)
	const header = "PROXY TCP4 192.0.2.9 192.0.2.1 1 80\r\n"
	for _, tc := range []struct {
		on                    bool
		trusted, header, want string
	}{
		{true, "10.0.0.0/8", header, "400"},
		{false, "127.0.0.0/8", header, "400"},
		{true, "127.0.0.0/8", header, "200 192.0.2.9"},
		{true, "127.0.0.0/8", header, "closed"}, // the client's second connection
		{true, "127.0.0.0/8", "", "200 127.0.0.1"},
		{true, "127.0.0.0/8", "PROXY UNKNOWN\r\n", "200 127.0.0.1"},
		{true, "127.0.0.0/8", "PROXY TCP4 x\r\n", "closed"},
	} {
		tab.Settings.ProxyProtocol, tab.Settings.TrustedProxies = tc.on, []netip.Prefix{netip.MustParsePrefix(tc.trusted)}
		p.Set(tab)
		equal(t, fmt.Sprint(tc), send(dial(t, addr), tc.header+rawRequest), tc.want)
	}
	conn, source := dial(t, listen(p, true)), &net.TCPAddr{IP: net.ParseIP("2001:db8::1"), Port: 1}
	must(proxyproto.HeaderProxyFromAddrs(2, source, source).WriteTo(conn))
	equal(t, "version 2", send(tls.Client(conn, &tls.Config{ServerName: "h", InsecureSkipVerify: true}), rawRequest), "200 2001:db8::1")
}

func TestLimits(t *testing.T) {
	t.Parallel()
	p := start(t, table(service("web", application(t, echo), "h")))
	p.clients.maxTotal, p.clients.maxEach, p.server.ReadHeaderTimeout, p.server.IdleTimeout = 1, 1, time.Second, time.Second
	addr := listen(p, false)
	closed := func() bool { return p.clients.total.Load() == 0 }
	equal(t, "first connection", send(dial(t, addr), rawRequest), "200 127.0.0.1")
	equal(t, "second connection", send(dial(t, addr), rawRequest), "closed")
	equal(t, "problems", len(p.Report().Problems), 1)
	eventually(t, "the idle connection to close", closed)
	equal(t, "slow header", send(dial(t, addr), "GET / HTTP/1.1\r\n"), "closed")
	eventually(t, "the slow connection to close", closed)
	equal(t, "large header", send(dial(t, addr), "GET / HTTP/1.1\r\nA: "+strings.Repeat("a", 80<<10)), "431")
}
