package certificate

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/api/ingress"
)

const (
	checkTimeout    = 3 * time.Second
	maxCheckedAddrs = 16
)

var (
	errUnreachable = errors.New("does not respond")
	errOtherServer = errors.New("does not respond as this cluster's proxy")
)

// check requests a challenge as the authority will. It tolerates addresses that do not respond
// if another does, because a node may be down, or the leader may lack IPv6.
func (a *attempt) check(ctx context.Context) error {
	host := a.cert.Host
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") {
		return fmt.Errorf("%s is not a fully qualified domain name: set tls to internal or off", host)
	}
	if a.usesDNS {
		return a.locate(ctx)
	}
	addrs, err := a.config.Lookup(ctx, "ip", host+".")
	if err != nil || len(addrs) == 0 {
		return fmt.Errorf("%s does not resolve on the leader: add a DNS record that points to an ingress node, or set tls to internal", host)
	}
	addrs = addrs[:min(len(addrs), maxCheckedAddrs)]
	results, names := make([]error, len(addrs)), make([]string, len(addrs))
	var group sync.WaitGroup
	for i, addr := range addrs {
		names[i] = addr.Unmap().String()
		group.Go(func() { results[i] = a.fetchChallenge(ctx, addr.Unmap()) })
	}
	group.Wait()
	other := slices.Index(results, errOtherServer)
	if other < 0 && slices.Contains(results, nil) {
		return nil
	}
	failed := max(other, 0)
	return fmt.Errorf("DNS points %s to %s, and port %d of %s %w: point the name only to ingress nodes, and open that port",
		host, strings.Join(names, ", "), a.settings.HTTPPort, names[failed], results[failed])
}

// fetchChallenge reveals nothing of the response and follows no redirect, because whoever
// controls the name chooses the server.
func (a *attempt) fetchChallenge(ctx context.Context, addr netip.Addr) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	token := rand.Text()
	url := "http://" + netip.AddrPortFrom(addr, a.settings.HTTPPort).String() + ingress.ChallengePath + token
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil || !addr.IsGlobalUnicast() && !addr.IsLoopback() {
		return errUnreachable
	}
	request.Host = a.cert.Host
	transport := &http.Transport{DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(request)
	if err != nil {
		return errUnreachable
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, 256))
	err = cmp.Or(err, response.Body.Close())
	if err != nil || response.StatusCode != http.StatusOK || strings.TrimSpace(string(body)) != token+"."+a.issuer.Thumbprint {
		return errOtherServer
	}
	return nil
}
