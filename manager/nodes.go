package manager

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/core/volumerpc"
	"shoal/internal/net/wire"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/query"
	"shoal/manager/remote/doctor"
	"shoal/manager/remote/image"
	"shoal/manager/remote/logs"
	"shoal/manager/remote/relay"
	"shoal/raftstore/state"
)

// nodeClient reaches the daemons, engines and volume agents of all nodes.
type nodeClient struct {
	*local
	byAddr *wire.Transport // nil: see Config.DialNode
	// byID takes a node ID as the host of a URL. The handshake verifies the ID, so a node that
	// took over an address gets no calls.
	byID  nodeTransport
	relay *relay.Caller
	logs  *logs.Logs
}

func newNodeClient(s *local, audit func(state.Audit), catchUp func(context.Context) bool) *nodeClient {
	c := &nodeClient{local: s}
	if s.cfg.DialNode != nil {
		c.byAddr = newForwardingTransport(s.cfg.DialNode)
	}
	c.byID = newNodeTransport(func(ctx context.Context, addr, _ string) (net.Conn, error) {
		nodeID, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		return c.dialNodeID(ctx, nodeID)
	})
	c.relay = relay.New(relay.Config{Dial: c.dialNodeID, Log: s.log})
	c.logs = logs.New(logs.Config{
		Store: s.store, Log: s.log, Call: c.byID.RoundTrip, Audit: audit,
		Open: func(ctx context.Context, nodeID, containerID string, query url.Values) (io.ReadCloser, error) {
			return c.openEngine(ctx, nodeID, "/containers/"+containerID+"/logs", query)
		},
		Current: catchUp,
	})
	return c
}

func (c *nodeClient) close() {
	if c.byAddr != nil {
		c.byAddr.CloseIdleConnections()
	}
	c.relay.Close()
	c.byID.closeIdleConnections()
}

// openEngine sends a GET request to the engine of a node.
func (c *nodeClient) openEngine(ctx context.Context, nodeID, path string, query url.Values) (io.ReadCloser, error) {
	return c.relay.Open(ctx, relay.Target{NodeID: nodeID, Name: c.nodeName(nodeID), Path: path, Query: query.Encode()})
}

func (c *nodeClient) inspectContainer(ctx context.Context, t *state.Task) (io.ReadCloser, error) {
	containerID := query.StatusContainer(c.store.View(), t).Ref
	return c.openEngine(ctx, t.NodeID, "/containers/"+containerID+"/json", nil)
}

func (c *nodeClient) volumeAgent(nodeID string) volumerpc.Agent {
	return volumeHost{Client: volumerpc.NewClient(c.byID, nodeID), nodes: c, nodeID: nodeID}
}

// volumeHost adds the pulls that precede a move or a failover to the volume agent of a node.
type volumeHost struct {
	*volumerpc.Client
	nodes  *nodeClient
	nodeID string
}

var _ operation.TaskHost = volumeHost{}

func (h volumeHost) Prepull(ctx context.Context, request assignment.Prepull) error {
	return h.nodes.prepull(ctx, h.nodeID, request)
}

// dialNodeID connects to the cluster listener of a node, unless the cluster
// knows that it is down: whoever asks is told at once.
func (c *nodeClient) dialNodeID(ctx context.Context, nodeID string) (net.Conn, error) {
	n := c.store.View().Node(nodeID)
	switch {
	case n == nil:
		return nil, errors.New("it is not a member of the cluster")
	case n.Status.State == swarm.NodeStateDown:
		return nil, errors.New("it is down")
	case n.Addr == "" || c.cfg.DialPeer == nil:
		return nil, errors.New("its address is unknown")
	}
	return c.cfg.DialPeer(ctx, nodeID, n.DialAddr())
}

// doctor answers how all nodes are, as they say themselves now.
func (c *nodeClient) doctor(_ http.ResponseWriter, r *http.Request) (api.Diagnosis, error) {
	if c.byAddr == nil {
		return api.Diagnosis{}, fmt.Errorf("this manager cannot contact other nodes: %w", errdefs.ErrNotImplemented)
	}
	view, err := apiStore{c.store, c.log}.Linearizable(r.Context())
	if err != nil {
		return api.Diagnosis{}, err
	}
	diagnosis, err := doctor.Examine(r.Context(), view, &http.Client{Transport: c.byAddr})
	diagnosis.Findings = append(diagnosis.Findings, doctor.Distance(view, diagnosis.Pairs, c.store.ElectionTimeout())...)
	return diagnosis, err
}

// PathImage is below which a node gets images that its tasks are to run and that
// are in no registry, by their ids.
const PathImage = "/rpc/image"

// image sends an image to the calling node.
func (c *nodeClient) image(w http.ResponseWriter, r *http.Request) {
	nodeID, _, _ := identity(r) // authorize has seen to it
	c.images().Serve(w, r, nodeID, strings.TrimPrefix(r.URL.Path, PathImage+"/"))
}

// imageSource tells the calling node where an image is, and which layers it has.
func (c *nodeClient) imageSource(_ http.ResponseWriter, r *http.Request) (assignment.ImageSource, error) {
	nodeID, _, _ := identity(r)
	return c.images().Source(r.Context(), nodeID, strings.TrimPrefix(r.URL.Path, assignment.ImageSourcePath))
}

func (c *nodeClient) images() *image.Images {
	return image.New(image.Config{
		Store: c.store, Log: c.log,
		Open: func(ctx context.Context, nodeID, path string) (io.ReadCloser, error) {
			return c.openEngine(ctx, nodeID, path, nil)
		},
		Export: func(ctx context.Context, nodeID, imageID string, without int) (io.ReadCloser, error) {
			path := fmt.Sprintf("%s%s?%s=%d", assignment.ImageExportPath, imageID, assignment.ParamWithout, without)
			return noderpc.Open(ctx, c.byID.RoundTrip, noderpc.Get(nodeID, path))
		},
	})
}
