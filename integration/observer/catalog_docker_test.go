//go:build docker

package observer

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// catalog is a client of examples/shop. It names each product after the checksum of its photo.
type catalog struct {
	domain string
	client *client

	mu           sync.Mutex
	acknowledged []string
}

type product struct {
	ID             int
	Name, Checksum string
}

func newCatalog(t *testing.T, domain string, roots *x509.CertPool) *catalog {
	c := &catalog{domain: domain, client: newHTTPSClient(domain, roots)}
	c.client.adminPassword = rand.Text()
	t.Cleanup(c.client.keptAlive.CloseIdleConnections)
	return c
}

// startTraffic browses and uploads until the step ends.
func (c *catalog) startTraffic(t *testing.T, proxies []*lab.Host) *traffic {
	browse := func(_ *client, ctx context.Context, to target) error {
		_, err := c.get(ctx, to.proxy, "/")
		return err
	}
	upload := func(_ *client, ctx context.Context, to target) error { return c.add(ctx, to.proxy) }
	clients := &traffic{}
	clients.start(t, c.client, proxies, release{App: service{Host: c.domain}}, []workload{
		{name: "request", role: app, clients: 2, pause: 250 * time.Millisecond, send: browse},
		{name: "upload", role: app, clients: 1, pause: 500 * time.Millisecond, send: upload},
	})
	return clients
}

func (c *catalog) visit(ctx context.Context, proxies []*lab.Host) []visit {
	var visits []visit
	for _, h := range proxies {
		visits = append(visits, visit{role: app, to: target{proxy: h, host: c.domain}, path: "/"})
	}
	return c.client.visit(ctx, visits)
}

func (c *catalog) get(ctx context.Context, via *lab.Host, path string) ([]byte, error) {
	got, err := c.client.fetch(ctx, target{proxy: via, host: c.domain}, path, nil)
	if err == nil && got.status != http.StatusOK {
		err = fmt.Errorf("%s: got %s", path, got)
	}
	return []byte(got.body), err
}

func checksumOf(photo []byte) string { return fmt.Sprintf("%x", sha256.Sum256(photo)) }

func (c *catalog) add(ctx context.Context, via *lab.Host) error {
	photo := make([]byte, uploadBytes)
	rand.Read(photo)
	name := checksumOf(photo)
	if err := c.client.expect(ctx, target{proxy: via, host: c.domain}, "/products/"+name, photo, "added\n"); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acknowledged = append(c.acknowledged, name)
	return nil
}

// check adds a product. Every acknowledged one must then have its row and its photo, and the worker must have read that photo.
func (c *catalog) check(ctx context.Context, via *lab.Host) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	if err := c.add(ctx, via); err != nil {
		return err
	}
	c.mu.Lock()
	names := slices.Clone(c.acknowledged)
	c.mu.Unlock()
	var products map[string]product
	err := lab.WaitFor(ctx, harness.Patience, "all products to be processed", func() (string, bool) {
		var err error
		products, err = c.list(ctx, via)
		for _, name := range names {
			if products[name].Checksum != name {
				return fmt.Sprintf("product %s is %+v; error %v", name, products[name], err), false
			}
		}
		return "", true
	})
	if err != nil {
		return err
	}
	for _, name := range names {
		photo, err := c.get(ctx, via, fmt.Sprint("/photos/", products[name].ID))
		if err != nil {
			return err
		}
		if checksumOf(photo) != name {
			return fmt.Errorf("product %d has another photo", products[name].ID)
		}
	}
	return nil
}

func (c *catalog) list(ctx context.Context, via *lab.Host) (map[string]product, error) {
	body, err := c.get(ctx, via, "/products")
	if err != nil {
		return nil, err
	}
	var products []product
	err = json.Unmarshal(body, &products)
	byName := map[string]product{}
	for _, p := range products {
		byName[p.Name] = p
	}
	return byName, err
}

// slowWebhook is what the shop's worker calls for each product. It decides how long a job takes.
type slowWebhook struct {
	url string
	// The next call is passed to a function in this channel, and responds when that returns.
	next chan func(call context.Context)
}

func startSlowWebhook(t *testing.T, l *lab.Lab) *slowWebhook {
	listener, err := net.Listen("tcp", harness.At(l.GatewayAddr(), 0))
	harness.Must(t, err)
	w := &slowWebhook{next: make(chan func(context.Context), 1)}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: w}}
	server.Start()
	t.Cleanup(server.Close)
	w.url = server.URL
	return w
}

func (w *slowWebhook) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body) // only then does the server notice a closed connection
	select {
	case hold := <-w.next:
		hold(r.Context())
	default:
	}
}

// holdUntil waits for the worker's next job, and keeps it open until a condition holds.
// The result is an error if the worker has ended or given up first.
func (w *slowWebhook) holdUntil(t *testing.T, what string, condition func() error) <-chan error {
	t.Helper()
	result := make(chan error, 1)
	w.next <- func(call context.Context) {
		result <- lab.WaitFor(call, commandTimeout, what, func() (string, bool) {
			err := errors.Join(condition(), call.Err())
			return fmt.Sprint(err), err == nil
		})
	}
	harness.WaitFor(t, "a job of the worker", func() (string, bool) { return "none", len(w.next) == 0 })
	return result
}
