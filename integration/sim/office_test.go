package sim

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/raftstore"
)

// offices are what users do with managers: see acts.
func offices() map[string]act {
	return map[string]act{
		"demote": {2, aManager, func(w *world, a []string) {
			w.users.node(a[0], func(n *swarm.NodeSpec) { n.Role = swarm.NodeRoleWorker })
		}},
		"promote": {4, aManager, func(w *world, a []string) {
			w.users.node(a[0], func(n *swarm.NodeSpec) { n.Role = swarm.NodeRoleManager })
		}},
	}
}

func (h *host) isRetired() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.retired
}

func (h *host) setRetired(retired bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.retired = retired
}

// workerDoor is where a machine answers that runs no manager.
const workerDoor = "worker"

// agree answers the leader, which asks whether this machine has forgotten the log that
// it voted by before it makes a manager of it again. While it has not, nobody answers.
func (h *host) agree() {
	yes := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	server := h.server(yes)
	door := h.world.net.listen(h.name, workerDoor)
	go func() { _ = server.ServeTLS(door, "", "") }() // it ends with an error, always
	h.mu.Lock()
	defer h.mu.Unlock()
	h.worker = server
}

// hush ends what agree began.
func (h *host) hush() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.worker != nil {
		_ = h.worker.Close() // of connections in memory
		h.worker = nil
	}
}

// ask reaches a machine that runs no manager.
func (h *host) ask(ctx context.Context, addr, protocol string) (net.Conn, error) {
	conn, err := h.world.net.dial(ctx, h.name, h.world.machineAt(addr), workerDoor)
	if err != nil {
		return nil, err
	}
	return h.secure(ctx, conn, protocol)
}

// serveAs has a machine take the role that its managers want it to have: it gets a
// certificate for that, and begins or ends to be a manager.
func (w *world) serveAs(x *worker) {
	w.users.on(x.name, func() {
		for range 60 { // while there is no leader, say
			role, err := w.renew(x)
			h := w.hosts[x.name]
			if err == nil && h != nil && role == pki.RoleManager && h.isRetired() {
				err = w.admit(x, h)
			}
			if err == nil && h != nil {
				h.take(role)
				return
			}
			time.Sleep(time.Second) // virtual
		}
	})
}

// take begins or ends to be a manager, as the certificate says. Who ends forgets the log.
func (h *host) take(role pki.Role) {
	if role == pki.RoleManager {
		h.hush()
		h.setRetired(false)
		if err := h.start(); err != nil {
			h.world.broken("%v", err)
		}
		return
	}
	if h.isRetired() {
		return
	}
	h.setRetired(true) // nobody starts it from now on
	h.crash()
	h.disk = raftstore.NewMemory()
	h.agree()
}

// admit has the leader take in a manager that has no log.
func (w *world) admit(x *worker, h *host) error {
	l := w.leader()
	if l == nil {
		return errNoLeader
	}
	x.mu.Lock()
	session := x.session
	x.mu.Unlock()
	return ask(l, session, manager.PathRefill, nil, &h.admission)
}

// ask makes a call to a manager on a connection of a node.
func ask(l *life, session tls.ConnectionState, path string, body, into any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	r := httptest.NewRequestWithContext(l.ctx, http.MethodPost, path, bytes.NewReader(data))
	r.TLS = &session
	answer := httptest.NewRecorder()
	l.rpc.ServeHTTP(answer, r)
	if answer.Code != http.StatusOK {
		return fmt.Errorf("%s: %d %s", path, answer.Code, answer.Body)
	}
	return json.Unmarshal(answer.Body.Bytes(), into)
}

// renew gets a machine a certificate for the role that it should have.
func (w *world) renew(x *worker) (pki.Role, error) {
	l := w.leader()
	if l == nil {
		return "", errNoLeader
	}
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return "", err
	}
	x.mu.Lock()
	session := x.session
	x.mu.Unlock()
	var renewed pki.RenewResponse
	if err := ask(l, session, pki.RenewPath, pki.RenewRequest{CSR: csrPEM}, &renewed); err != nil {
		return "", fmt.Errorf("renew the certificate of %s: %w", x.name, err)
	}
	if session, err = shown(renewed.Certificate); err != nil {
		return "", err
	}
	x.mu.Lock()
	x.session = session
	x.mu.Unlock()
	if h := w.hosts[x.name]; h != nil {
		err = h.credential.Replace(keyPEM, renewed.Certificate)
	}
	return renewed.Role, err
}
