//go:build docker

package observer

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"hash/crc32"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"time"

	"shoal/integration/lab"
	"shoal/internal/limit"
)

const (
	// requestTimeout is longer than a proxy holds a request for which no task is ready.
	requestTimeout = 90 * time.Second
	// A download is larger than the socket buffers on its way, and ends well within the default grace period.
	downloadBytes  = 12 << 20
	downloadTime   = 3 * time.Second
	downloadChunks = 48
	uploadBytes    = 128 << 10
)

// maxIdleTime keeps a POST off a connection that the proxy is closing. Go also pools connections that it has dialed but
// not needed, and the proxy closes those when no header arrives.
const maxIdleTime = limit.HeaderTime / 2

// client sends requests through the proxies. It never repeats one.
type client struct {
	// Go repeats a GET that fails on a reused connection, so only POSTs reuse theirs.
	fresh, keptAlive *http.Transport
	downloadChecksum uint32
	scheme           string
	adminPassword    string // sent with POSTs, if set
}

func newClient(downloadChecksum uint32) *client {
	return &client{
		fresh:            &http.Transport{DialContext: dialWithSmallBuffer, DisableKeepAlives: true},
		keptAlive:        &http.Transport{IdleConnTimeout: maxIdleTime},
		downloadChecksum: downloadChecksum,
		scheme:           "http",
	}
}

// newHTTPSClient returns a client for one host name.
func newHTTPSClient(host string, roots *x509.CertPool) *client {
	c := newClient(0)
	c.scheme = "https"
	c.fresh.TLSClientConfig = &tls.Config{ServerName: host, RootCAs: roots}
	c.keptAlive.TLSClientConfig = c.fresh.TLSClientConfig.Clone()
	return c
}

// dialWithSmallBuffer keeps the client's kernel from receiving a download long before it is read.
func dialWithSmallBuffer(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	if err := conn.(*net.TCPConn).SetReadBuffer(256 << 10); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// target is a route's host name at the proxy of one lab host.
type target struct {
	proxy *lab.Host
	host  string
}

func (to target) String() string { return to.host + " through " + to.proxy.Name }

// send makes a GET request, or a POST if there is a body.
func (c *client) send(ctx context.Context, to target, path string, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.scheme+"://"+to.proxy.Addr+path, nil)
	if err != nil {
		return nil, err
	}
	request.Host = to.host
	if body == nil {
		return c.fresh.RoundTrip(request)
	}
	if c.adminPassword != "" {
		request.SetBasicAuth("admin", c.adminPassword)
	}
	// Without GetBody, the transport cannot send the body again.
	request.Method = http.MethodPost
	request.Body = io.NopCloser(bytes.NewReader(body))
	request.ContentLength = int64(len(body))
	return c.keptAlive.RoundTrip(request)
}

// page is a short response.
type page struct {
	status  int
	version string
	body    string
}

func (p page) String() string {
	return fmt.Sprintf("status %d, version %q, body %.100q", p.status, p.version, p.body)
}

func readPage(response *http.Response) (page, error) {
	body, err := io.ReadAll(response.Body)
	return page{status: response.StatusCode, version: response.Header.Get("X-Version"), body: string(body)}, err
}

func (c *client) fetch(ctx context.Context, to target, path string, body []byte) (page, error) {
	response, err := c.send(ctx, to, path, body)
	if err != nil {
		return page{}, err
	}
	defer response.Body.Close()
	return readPage(response)
}

func (c *client) expect(ctx context.Context, to target, path string, body []byte, want string) error {
	got, err := c.fetch(ctx, to, path, body)
	if err != nil {
		return err
	}
	if got.status != http.StatusOK || got.body != want {
		return fmt.Errorf("got %s", got)
	}
	return nil
}

func (c *client) quick(ctx context.Context, to target) error {
	return c.expect(ctx, to, "/", nil, "ok")
}

// upload posts random bytes, whose checksum the server returns after 2 to 4 seconds.
func (c *client) upload(ctx context.Context, to target) error {
	body := make([]byte, uploadBytes)
	rand.Read(body)
	path := fmt.Sprintf("/upload/%.2f", 2+2*mathrand.Float64())
	return c.expect(ctx, to, path, body, fmt.Sprintf("%x", sha256.Sum256(body)))
}

func (c *client) download(ctx context.Context, to target) error {
	response, err := c.send(ctx, to, "/download", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		got, _ := readPage(response) // the status is the failure
		return fmt.Errorf("got %s", got)
	}
	checksum := crc32.NewIEEE()
	size, err := copySlowly(checksum, response.Body)
	if err != nil {
		return fmt.Errorf("after %d of %d bytes: %w", size, downloadBytes, err)
	}
	if size != downloadBytes || checksum.Sum32() != c.downloadChecksum {
		return fmt.Errorf("got %d bytes with checksum %x, want %d with %x",
			size, checksum.Sum32(), downloadBytes, c.downloadChecksum)
	}
	return nil
}

// copySlowly spreads a download over downloadTime. It catches up after a delay, so that
// a busy machine does not stretch the download beyond the grace period.
func copySlowly(to io.Writer, from io.Reader) (size int64, err error) {
	const chunkBytes = downloadBytes / downloadChunks
	buffer := make([]byte, chunkBytes)
	for due := time.Now(); ; due = due.Add(downloadTime / downloadChunks) {
		<-time.After(time.Until(due))
		n, err := io.CopyBuffer(to, io.LimitReader(from, chunkBytes), buffer)
		size += n
		if err != nil || n < chunkBytes {
			return size, err
		}
	}
}
