//go:build docker

package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/net/pki"
	"shoal/internal/test/tiertest"
)

// cluster is three managers on hosts without engines.
type cluster struct {
	*lab.Lab
	t    *testing.T
	apis map[*lab.Host]*http.Client
}

// rounds is how often a campaign does what it does: SHOAL_ROUNDS, or otherwise.
func rounds(t *testing.T, otherwise int) int {
	t.Helper()
	tiertest.FullOnly(t)
	return harness.Setting(t, "SHOAL_ROUNDS", otherwise)
}

func form(t *testing.T) *cluster { return formOf(t, harness.ShoalBin(t)) }

// formOf is form with the program at a path, which may be another one later.
func formOf(t *testing.T, program string) *cluster {
	t.Helper()
	c := &cluster{Lab: lab.ForTest(t, lab.Config{Hosts: 3, NoEngines: true, Shoal: program}), t: t, apis: map[*lab.Host]*http.Client{}}
	for _, h := range c.Hosts() {
		transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", h.ShoalSocket())
		}}
		c.apis[h] = &http.Client{Transport: transport}
		t.Cleanup(transport.CloseIdleConnections)
	}
	for _, h := range c.Hosts() {
		harness.Must(t, mountDisk(t.Context(), h))
		serveEngine(t, h)
	}
	harness.Must(t, c.FormShoal(t.Context(), 3))
	c.await()
	return c
}

// get reads an answer of one manager.
func (c *cluster) get(h *lab.Host, path string, answer any) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), 15*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://manager"+path, nil)
	if err != nil {
		return err
	}
	response, err := c.apis[h].Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s of %s: %s: %s: %w", path, h.Name, response.Status, text, err)
	}
	return json.Unmarshal(text, answer)
}

// await waits until every manager is in its place and says the same of the others,
// and returns the leader.
func (c *cluster) await() (leader *lab.Host) {
	c.t.Helper()
	harness.Must(c.t, lab.WaitFor(c.t.Context(), harness.Patience, "three managers", func() (string, bool) {
		for _, via := range c.Hosts() {
			var nodes []swarm.Node
			if err := c.get(via, "/nodes", &nodes); err != nil {
				return err.Error(), false
			}
			reachable := 0
			for _, n := range nodes {
				m := n.ManagerStatus
				if m == nil || m.Reachability != swarm.ReachabilityReachable {
					continue
				}
				reachable++
				if m.Leader {
					leader = c.at(m.Addr)
				}
			}
			if reachable != 3 || leader == nil {
				return fmt.Sprintf("%d managers, leader %v, seen from %s", reachable, leader, via.Name), false
			}
		}
		return "", true
	}))
	return leader
}

func (c *cluster) at(addr string) *lab.Host {
	host, _, _ := net.SplitHostPort(addr)
	i := slices.IndexFunc(c.Hosts(), func(h *lab.Host) bool { return h.Addr == host })
	if i < 0 {
		return nil
	}
	return c.Hosts()[i]
}

// nodeID is the id of a host's daemon, as it says.
func (c *cluster) nodeID(h *lab.Host) (string, error) {
	var info struct{ Swarm swarm.Info }
	err := c.get(h, "/info", &info)
	return info.Swarm.NodeID, err
}

// others are all hosts but h.
func (c *cluster) others(h *lab.Host) []*lab.Host {
	return slices.DeleteFunc(slices.Clone(c.Hosts()), func(o *lab.Host) bool { return o == h })
}

// start starts the daemon of a host again, as it was.
func (c *cluster) start(h *lab.Host) error { return h.StartDaemon(c.t.Context()) }

// equal compares the states of all managers, at the index of one more write.
func (c *cluster) equal() {
	c.t.Helper()
	harness.Must(c.t, lab.WaitFor(c.t.Context(), harness.Patience, "equal states", func() (string, bool) {
		w := &writers{acked: map[string]string{}}
		w.write(c.t.Context(), []*http.Client{c.apis[c.Host(1)]}, fmt.Sprint("end-", time.Now().UnixNano()))
		var config swarm.Config
		for name := range w.acked {
			if err := c.get(c.Host(1), "/configs/"+name, &config); err != nil {
				return err.Error(), false
			}
		}
		var hashes []string
		for _, h := range c.Hosts() {
			hash, err := c.hash(h, config.Version.Index)
			if err != nil {
				return err.Error(), false // another write came with it
			}
			hashes = append(hashes, hash)
		}
		if slices.ContainsFunc(hashes, func(hash string) bool { return hash != hashes[0] }) {
			c.t.Errorf("the managers' states differ at index %d: %q", config.Version.Index, hashes)
		}
		return "", true
	}))
}

// hash asks a manager for the hash of its state, as the leader does.
func (c *cluster) hash(h *lab.Host, index uint64) (string, error) {
	copied := filepath.Join(h.Dir, "identity") // its disk is mounted where only the host sees it
	if _, err := h.Run(c.t.Context(), "sh", "-ec", `rm -rf "$2"; mkdir "$2"; cp -r "$1/data.key" "$1/certificates" "$2"`, "sh", h.StateDir(), copied); err != nil {
		return "", err
	}
	key, err := os.ReadFile(filepath.Join(copied, "data.key"))
	if err != nil {
		return "", err
	}
	credential, err := pki.LoadCredential(filepath.Join(copied, "certificates"), bytes.TrimPrefix(key, []byte("shoal-key/1\n")))
	if err != nil {
		return "", err
	}
	transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: pki.ClientTLS(pki.Client{Credential: credential, Protocols: []string{"h2"}})}
	defer transport.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(c.t.Context(), 15*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("https://%s/rpc/hash?index=%d", net.JoinHostPort(h.Addr, lab.ClusterPort), index), nil)
	if err != nil {
		return "", err
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = errors.New(string(text))
	}
	return string(text), err
}
