package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"shoal/core/assignment"
)

// The configurations take the HTTP port, the HTTPS port and the application's port.
const (
	shoalConfig = "%d %d %d"
	caddyConfig = `{
	admin off
	auto_https off
	ocsp_stapling off
	servers {
		protocols h1 h2
	}
}
http://h0.test:%[1]d {
	bind 127.0.0.1
	encode /compressed zstd gzip
	reverse_proxy 127.0.0.1:%[3]d
}
https://h0.test:%[2]d {
	bind 127.0.0.1
	tls cert.pem cert.pem
	reverse_proxy 127.0.0.1:%[3]d
}
`
	nginxConfig = `daemon off; master_process off; pid pid; events {}
http {
	access_log off; keepalive_requests 1000000;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	upstream app { server 127.0.0.1:%[3]d; keepalive 64; }
	server {
		listen 127.0.0.1:%[1]d; listen 127.0.0.1:%[2]d ssl;
		ssl_certificate cert.pem; ssl_certificate_key cert.pem; ssl_protocols TLSv1.3;
		location / { proxy_pass http://app; proxy_http_version 1.1; proxy_set_header Connection ""; }
	}
}
`
)

// largeTable has a host, a service and a task for each route.
func largeTable(routes, port int, certificate []byte) Table {
	tab := table()
	tab.Credentials = map[string]assignment.Credential{"secret/pem": {Data: certificate}}
	for i := range routes {
		s := service(fmt.Sprint("s", i), port, fmt.Sprintf("h%d.test,tls_secret=pem,allow_http", i))
		s.Routes[0].ResponseHeaders = nil
		tab.Services = append(tab.Services, s)
	}
	return tab
}

// TestMain is also the proxy process of BenchmarkProxies.
func TestMain(m *testing.M) {
	if len(os.Args) != 3 || os.Args[1] != "serve-routes" {
		m.Run()
		return
	}
	var routes, plain, secure, port int
	must(fmt.Sscan(os.Args[2]+" "+string(must(os.ReadFile("config"))), &routes, &plain, &secure, &port))
	TuneProcess() // as the helper process does
	p := New(Config{})
	tab := largeTable(routes, port, must(os.ReadFile("cert.pem")))
	compressing := service("compressing", port, "h0.test/compressed,compress")
	compressing.Routes[0].ResponseHeaders = nil
	tab.Services = append(tab.Services, compressing)
	p.Set(tab)
	go p.Serve(must(net.Listen("tcp", fmt.Sprint("127.0.0.1:", plain))), false)
	p.Serve(must(net.Listen("tcp", fmt.Sprint("127.0.0.1:", secure))), true)
}

type contender struct {
	name, config string
	command      []string
	pid          int
	client       *http.Client
}

func (c *contender) start(b *testing.B, port int, scheme string) {
	dir := b.TempDir()
	free := map[string]net.Listener{"http": must(net.Listen("tcp", "127.0.0.1:0")), "https": must(net.Listen("tcp", "127.0.0.1:0"))}
	os.WriteFile(filepath.Join(dir, "config"), fmt.Appendf(nil, c.config, portOf(free["http"]), portOf(free["https"]), port), 0o600)
	os.WriteFile(filepath.Join(dir, "cert.pem"), bundle("h0.test"), 0o600)
	free["http"].Close()
	free["https"].Close()
	var stderr strings.Builder
	cmd := exec.CommandContext(b.Context(), c.command[0], c.command[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, []string{"GOMAXPROCS=1", "HOME=" + dir}, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	c.pid, c.client = must(cmd, cmd.Start()).Process.Pid, clientOf(b, free[scheme].Addr().String(), false)
	b.Cleanup(func() {
		cmd.Wait()
		if b.Failed() {
			b.Log(c.name, stderr.String())
		}
	})
	eventually(b, c.name, func() bool { return strings.HasPrefix(outcome(c.client.Get(scheme+"://h0.test/")), "200") })
}

// cpuTime reads the clock that clock_getcpuclockid(3) returns for the process.
func (c *contender) cpuTime() time.Duration {
	var ts unix.Timespec
	return time.Duration(must(&ts, unix.ClockGettime(int32(^c.pid<<3|2), &ts)).Nano())
}

// BenchmarkProxies reports the requests per CPU-second of single-threaded proxy processes, for responses of 1 KiB
// over HTTP/1.1. In each iteration, they take turns with 2,048 requests, so that other load affects all alike.
//
// It compares with caddy and nginx from PATH. Installing Debian's packages starts their services, so unpack them
// instead: apt-get download caddy nginx, and dpkg -x. SHOAL_BENCH_BASELINE may name this package's test binary from
// another commit, which go test -c builds.
func BenchmarkProxies(b *testing.B) {
	const clients, requests = 32, 64
	body := strings.Repeat("x", 1024)
	port := application(b, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
	var contenders []*contender
	for _, c := range []*contender{
		{name: "shoal", config: shoalConfig, command: []string{must(os.Executable()), "serve-routes", "1"}},
		{name: "shoal5000", config: shoalConfig, command: []string{must(os.Executable()), "serve-routes", "5000"}},
		{name: "caddy", config: caddyConfig, command: strings.Fields("caddy run --adapter caddyfile --config config")},
		{name: "nginx", config: nginxConfig, command: strings.Fields("nginx -p . -e stderr -c config")},
	} {
		if _, err := exec.LookPath(c.command[0]); err != nil {
			fmt.Printf("skipping %s: run make bin/proxies, and add that directory to PATH\n", c.name)
			continue
		}
		contenders = append(contenders, c)
	}
	if program := os.Getenv("SHOAL_BENCH_BASELINE"); program != "" {
		contenders = append(contenders, &contender{name: "baseline", config: shoalConfig, command: []string{program, "serve-routes", "1"}})
	}
	for _, scheme := range []string{"http", "https"} {
		b.Run(scheme, func(b *testing.B) {
			load := func(c *contender) {
				var wg sync.WaitGroup
				for range clients {
					wg.Go(func() {
						for range requests {
							equal(b, c.name, outcome(c.client.Get(scheme+"://h0.test/")), "200 "+body)
						}
					})
				}
				wg.Wait()
			}
			before := map[*contender]time.Duration{}
			for _, c := range contenders {
				c.start(b, port, scheme)
				load(c)
				before[c] = c.cpuTime()
			}
			for b.Loop() {
				for _, c := range contenders {
					load(c)
				}
			}
			for _, c := range contenders {
				b.ReportMetric(float64(b.N*clients*requests)/(c.cpuTime()-before[c]).Seconds(), c.name+"-req/CPU-s")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

// BenchmarkCompress is like BenchmarkProxies, for 256 requests of 64 KiB of source code. It also reports the size that arrives.
func BenchmarkCompress(b *testing.B) {
	if _, err := exec.LookPath("caddy"); err != nil {
		b.Skip("run make bin/proxies, and add that directory to PATH")
	}
	var body []byte
	for _, name := range must(filepath.Glob("*.go")) {
		body = append(body, must(os.ReadFile(name))...)
	}
	body = body[:64<<10]
	port := application(b, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		w.Header().Set("Content-Length", fmt.Sprint(len(body)))
		w.Write(body)
	})
	contenders := []*contender{
		{name: "shoal", config: shoalConfig, command: []string{must(os.Executable()), "serve-routes", "1"}},
		{name: "caddy", config: caddyConfig, command: strings.Fields("caddy run --adapter caddyfile --config config")},
	}
	for _, encoding := range []string{encodingGzip, encodingZstd} {
		b.Run(encoding, func(b *testing.B) {
			const clients, requests = 8, 32
			get := func(c *contender) (size int64) {
				req := must(http.NewRequestWithContext(b.Context(), http.MethodGet, "http://h0.test/compressed", nil))
				req.Header.Set("Accept-Encoding", encoding)
				res := must(c.client.Do(req))
				defer res.Body.Close()
				equal(b, c.name, res.Header.Get("Content-Encoding"), encoding)
				return must(io.Copy(io.Discard, res.Body))
			}
			before := map[*contender]time.Duration{}
			for _, c := range contenders {
				c.start(b, port, "http")
				get(c)
				before[c] = c.cpuTime()
			}
			for b.Loop() {
				for _, c := range contenders {
					var wg sync.WaitGroup
					for range clients {
						wg.Go(func() {
							for range requests {
								get(c)
							}
						})
					}
					wg.Wait()
				}
			}
			for _, c := range contenders {
				b.ReportMetric(float64(b.N*clients*requests)/(c.cpuTime()-before[c]).Seconds(), c.name+"-req/CPU-s")
				b.ReportMetric(float64(get(c)), c.name+"-bytes")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func BenchmarkSet5000Routes(b *testing.B) {
	tab := largeTable(5000, 1, bundle("h0.test"))
	p := start(b, tab)
	b.ReportAllocs()
	self := contender{pid: os.Getpid()}
	before := self.cpuTime()
	for b.Loop() {
		p.Set(tab)
	}
	b.ReportMetric((self.cpuTime()-before).Seconds()*1000/float64(b.N), "CPU-ms/op")
}
