package client_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/api/route"
	"shoal/api/stackspec"
	"shoal/api/timeline"
)

// listen serves h on a unix socket, as a daemon with API version 1.41.
func listen(h http.HandlerFunc) (host string, stop func()) {
	dir, err := os.MkdirTemp("", "shoal-client") // t.TempDir is too long for a socket
	if err != nil {
		panic(err)
	}
	l, err := net.Listen("unix", filepath.Join(dir, "s.sock"))
	if err != nil {
		panic(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		if r.URL.Path != "/_ping" {
			h(w, r)
		}
	}))
	server.Listener.Close()
	server.Listener = l
	server.Start()
	return "unix://" + l.Addr().String(), func() { server.Close(); os.RemoveAll(dir) }
}

func serve(t *testing.T, h http.HandlerFunc) *client.Client {
	t.Helper()
	host, stop := listen(h)
	t.Cleanup(stop)
	c, err := client.New(client.Config{Host: host})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func errOf[T any](_ T, err error) error { return err }

// requests calls every method on a server that echoes the request line as an
// error, and returns these errors by the expected line.
func requests(t *testing.T) map[string]error {
	t.Helper()
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, r.Method+" "+r.RequestURI, http.StatusConflict)
	})
	ctx, v := t.Context(), swarm.Version{Index: 7}
	all := map[string]error{
		"POST /services/create":                                 errOf(c.CreateService(ctx, api.ServiceSpec{})),
		"POST /services/web/update?rollback=previous&version=7": errOf(c.UpdateService(ctx, "web", v, api.ServiceSpec{}, client.UpdateServiceOptions{Rollback: "previous"})),
		"POST /swarm/init":                                      errOf(c.InitSwarm(ctx, api.InitRequest{})),
		"GET /swarm":                                            errOf(c.InspectSwarm(ctx)),
		"POST /swarm/update?version=7":                          c.UpdateSwarm(ctx, v, api.SwarmSpec{}),
		"GET /nodes":                                            errOf(c.ListNodes(ctx, swarm.NodeListOptions{})),
		"POST /nodes/n1/update?startFirst=true&version=7":       c.DrainNode(ctx, swarm.Node{ID: "n1", Version: v}),
		"GET /shoal/v1/nodes/n1/maintenance":                    errOf(c.InspectMaintenance(ctx, "n1")),
		"POST /shoal/v1/nodes/n1/maintenance":                   c.StartMaintenance(ctx, "n1"),
		"GET /shoal/v1/nodes/n1/containers/c1/anonymous-data":   errOf(c.ListAnonymousData(ctx, "n1", "c1")),
		"GET /shoal/v1/nodes/n1/last-image-copies":              errOf(c.ListLastImageCopies(ctx, "n1")),
		"GET /nodes/n1":                                         errOf(c.InspectNode(ctx, "n1")),
		"POST /shoal/v1/nodes/n1/down-after":                    c.SetNodeDownAfter(ctx, "n1", 0),
		"POST /shoal/v1/nodes/n1/taints?version=7":              c.SetNodeTaints(ctx, swarm.Node{ID: "n1", Version: v}, nil),

		"GET /shoal/v1/services/web/revisions":               errOf(c.ServiceRevisions(ctx, "web")),
		"POST /shoal/v1/services/web/rollback":               errOf(c.RollbackService(ctx, "web", 0)),
		"POST /shoal/v1/services/web/rollback?to=2":          errOf(c.RollbackService(ctx, "web", 2)),
		"POST /shoal/v1/services/web/run":                    errOf(c.CreateOneOff(ctx, "web", api.OneOffRequest{})),
		"POST /shoal/v1/services/web/heartbeat":              errOf(c.RenewOneOff(ctx, "web", api.OneOffHeartbeat{})),
		"POST /shoal/v1/services/web/pause":                  errOf(c.PauseUpdate(ctx, "web")),
		"POST /shoal/v1/services/web/resume":                 errOf(c.ResumeUpdate(ctx, "web")),
		"POST /shoal/v1/services/web/abort":                  errOf(c.AbortUpdate(ctx, "web")),
		"POST /shoal/v1/services/web/promote?full=true":      errOf(c.PromoteUpdate(ctx, "web", true)),
		"POST /shoal/v1/stacks/shop/promote":                 errOf(c.PromoteStack(ctx, "shop", false)),
		"POST /shoal/v1/stacks/shop/abort":                   errOf(c.AbortStack(ctx, "shop")),
		"POST /shoal/v1/services/web/rebalance":              errOf(c.RebalanceService(ctx, "web")),
		"GET /shoal/v1/rebalance?service=a&service=b":        errOf(c.PreviewRebalance(ctx, "a", "b")),
		"GET /shoal/v1/stacks":                               errOf(c.ListStacks(ctx)),
		"GET /shoal/v1/stacks/shop":                          errOf(c.InspectStack(ctx, "shop")),
		"POST /shoal/v1/stacks/shop":                         errOf(c.DeployStack(ctx, "shop", stackspec.Deploy{})),
		"DELETE /shoal/v1/stacks/shop":                       c.RemoveStack(ctx, "shop"),
		"GET /shoal/v1/stacks/shop/missing-images":           errOf(c.ListMissingStackImages(ctx, "shop")),
		"GET /shoal/v1/services/web/missing-images":          errOf(c.ListMissingServiceImages(ctx, "web")),
		"GET /shoal/v1/stacks/shop/inputs":                   errOf(c.StackInputs(ctx, "shop")),
		"GET /shoal/v1/stacks/shop/variables":                errOf(c.StackVariables(ctx, "shop")),
		"GET /shoal/v1/stacks/shop/revisions":                errOf(c.StackRevisions(ctx, "shop")),
		"POST /shoal/v1/stacks/shop/rollback?plan=true&to=2": errOf(c.RollbackStack(ctx, "shop", client.RollbackStackOptions{To: 2, Plan: true})),
		"POST /shoal/v1/secrets/a/set":                       errOf(c.SetSecret(ctx, "a", nil)),
		"POST /shoal/v1/configs/a/set":                       errOf(c.SetConfig(ctx, "a", nil)),
		"GET /shoal/v1/secrets/a/versions":                   errOf(c.SecretVersions(ctx, "a")),
		"GET /shoal/v1/configs/a/versions":                   errOf(c.ConfigVersions(ctx, "a")),
		"GET /shoal/v1/attachments?node=n1":                  errOf(c.ListAttachments(ctx, "n1")),
		"POST /shoal/v1/attachments":                         errOf(c.CreateAttachment(ctx, api.AttachRequest{})),
		"DELETE /shoal/v1/attachments/a":                     c.RemoveAttachment(ctx, "a"),
		"POST /shoal/v1/forward/web.1?port=80":               errOf(c.Forward(ctx, "web.1", 80)),
		"GET /shoal/v1/join-token/worker?expires=1h0m0s":     errOf(c.JoinToken(ctx, swarm.NodeRoleWorker, time.Hour)),
		"POST /shoal/v1/certificates":                        errOf(c.SignCertificate(ctx, api.ClientRequest{})),
		"GET /shoal/v1/audit?last=3":                         errOf(c.Audit(ctx, 3)),
		"GET /shoal/v1/history?kind=deploy%2Ckill&since=1970-01-01T00%3A00%3A01Z&stack=shop": errOf(c.History(ctx, timeline.Query{
			Stack: "shop", Since: time.Unix(1, 0), Kinds: []timeline.Kind{timeline.Deploy, timeline.Kill},
		})),
		"GET /shoal/v1/features":                             errOf(c.Features(ctx)),
		"POST /shoal/v1/features":                            errOf(c.FinalizeUpgrade(ctx)),
		"GET /shoal/v1/backup":                               errOf(c.Backup(ctx, io.Discard)),
		"GET /shoal/v1/backup/key":                           errOf(c.BackupKey(ctx)),
		"POST /shoal/v1/restore?advertiseAddr=eth0":          errOf(c.Restore(ctx, http.NoBody, client.RestoreOptions{AdvertiseAddr: "eth0"})),
		"POST /shoal/v1/nodes/self/addresses":                errOf(c.SetNodeAddresses(ctx, "self", api.NodeAddresses{})),
		"POST /shoal/v1/recover":                             errOf(c.Recover(ctx)),
		"GET /shoal/v1/routes":                               errOf(c.ListRoutes(ctx)),
		"POST /shoal/v1/routes/x/maintenance":                c.StartHostMaintenance(ctx, ingress.Maintenance{Host: "x"}),
		"DELETE /shoal/v1/routes/x/maintenance":              c.EndHostMaintenance(ctx, "x"),
		"GET /shoal/v1/route-settings":                       errOf(c.RouteSettings(ctx)),
		"POST /shoal/v1/route-settings/plan":                 errOf(c.PlanRouteSettings(ctx, ingress.StoredSettings{})),
		"POST /shoal/v1/route-settings":                      c.UpdateRouteSettings(ctx, ingress.StoredSettings{}),
		"GET /shoal/v1/why/a/connection?to=b%3A80":           errOf(c.WhyConnection(ctx, "a", "b:80")),
		"GET /shoal/v1/why/a%2Fb%3F":                         errOf(c.Why(ctx, "a/b?")),
		"GET /shoal/v1/version":                              errOf(c.Version(ctx)),
		"GET /shoal/v1/status":                               errOf(c.Status(ctx)),
		"GET /shoal/v1/problems":                             errOf(c.Problems(ctx)),
		"GET /shoal/v1/preflight":                            errOf(c.Preflight(ctx)),
		"GET /shoal/v1/doctor":                               errOf(c.Doctor(ctx)),
		"POST /shoal/v1/services/web/check-update?version=7": errOf(c.CheckServiceUpdate(ctx, "web", swarm.Version{Index: 7}, api.ServiceSpec{})),

		"GET /shoal/v1/healthz":                 c.Healthz(ctx),
		"GET /shoal/v1/livez":                   c.Livez(ctx),
		"GET /shoal/v1/readyz":                  c.Readyz(ctx),
		"GET /shoal/v1/metrics":                 c.Metrics(ctx, io.Discard),
		"GET /shoal/v1/debug/heap":              c.Profile(ctx, "heap", 0, io.Discard),
		"GET /shoal/v1/debug/profile?seconds=5": c.Profile(ctx, "profile", 5, io.Discard),
		"GET /shoal/v1/debug/trace?seconds=5":   c.Profile(ctx, "trace", 5, io.Discard),
	}
	maps.Copy(all, usageRequests(ctx, c))
	maps.Copy(all, logRequests(ctx, c))
	maps.Copy(all, autoscaleRequests(ctx, c))
	maps.Copy(all, volumeRequests(ctx, c))
	maps.Copy(all, jobRequests(ctx, c))
	maps.Copy(all, accessRequests(ctx, c))
	maps.Copy(all, releaseRequests(ctx, c))
	maps.Copy(all, teamRequests(ctx, c))
	return all
}

func TestRequests(t *testing.T) {
	for want, err := range requests(t) {
		if !errdefs.IsConflict(err) || err.Error() != "Error response from daemon: "+want {
			t.Errorf("%s: got %v", want, err)
		}
	}
}

func TestAllRequestsStateTheLevel(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get(api.LevelHeader); r.Method == http.MethodDelete && got != strconv.Itoa(api.FeatureLevel) {
			t.Errorf("%s states the level %q", r.URL.Path, got)
		}
	})
	if err := errors.Join(c.ServiceRemove(t.Context(), "web"), c.RemoveStack(t.Context(), "shop")); err != nil {
		t.Fatal(err)
	}
}

func TestErrorKinds(t *testing.T) {
	for status, kind := range map[int]error{
		400: errdefs.ErrInvalidArgument, 403: errdefs.ErrPermissionDenied, 404: errdefs.ErrNotFound,
		501: errdefs.ErrNotImplemented, 503: errdefs.ErrUnavailable, 504: errdefs.ErrUnknown,
	} {
		c := serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, `{"message":"reason"}`, status) })
		if _, err := c.Why(t.Context(), "web"); !errors.Is(err, kind) || err.Error() != "Error response from daemon: reason" || client.IsConnectionFailed(err) {
			t.Errorf("status %d: %v", status, err)
		}
	}
}

func TestUnknownRouteSuggestsAnUpgrade(t *testing.T) {
	if _, err := serve(t, http.NotFound).Why(t.Context(), "web"); !errdefs.IsNotFound(err) || !strings.Contains(err.Error(), "upgrade") {
		t.Errorf("got %v", err)
	}
}

func TestConnectionFailure(t *testing.T) {
	c := serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	for _, err := range []error{c.Healthz(t.Context()), errOf(c.Info(t.Context()))} {
		if !client.IsConnectionFailed(err) {
			t.Errorf("got %v", err)
		}
	}
}

func TestCancellation(t *testing.T) {
	for name, call := range map[string]func(*client.Client, context.Context) error{
		"JSON":    (*client.Client).Healthz,
		"forward": func(c *client.Client, ctx context.Context) error { return errOf(c.Forward(ctx, "web", 80)) },
	} {
		ctx, cancel := context.WithCancel(t.Context())
		c := serve(t, func(_ http.ResponseWriter, r *http.Request) { cancel(); <-r.Context().Done() })
		if err := call(c, ctx); !errors.Is(err, context.Canceled) || client.IsConnectionFailed(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestInvalidInputIsNotSent(t *testing.T) {
	c := serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("sent %s", r.URL) })
	for name, err := range map[string]error{
		"empty last segment":  c.RemoveStack(t.Context(), ""),
		"empty inner segment": errOf(c.StackRevisions(t.Context(), "")),
		"no scheme":           errOf(client.New(client.Config{Host: "manager"})),
		"TCP without TLS":     errOf(client.New(client.Config{Host: "tcp://127.0.0.1:2377"})),
		"socket with TLS":     errOf(client.New(client.Config{Host: c.DaemonHost(), CAFile: "ca.pem"})),
	} {
		if !errdefs.IsInvalidArgument(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
	var spec api.ServiceSpec
	spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Mounts: []mount.Mount{{BindOptions: &mount.BindOptions{ReadOnlyForceRecursive: true}}}}
	if _, err := c.CreateService(t.Context(), spec); err == nil || !strings.Contains(err.Error(), "1.44") {
		t.Errorf("recursively read-only mount on an old engine: %v", err)
	}
}

func TestServiceSpecRoundTrip(t *testing.T) {
	const spec = `{"Name":"web","Labels":null,"TaskTemplate":{"ContainerSpec":{"Image":%q},"ForceUpdate":0},"Mode":{},"Run":{"ShmSize":1},"Rebalance":"auto","DependsOn":[]}`
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprintf(w, `{"ID":"s1","Spec":`+spec+`}`, "nginx")
			return
		}
		if body, _ := io.ReadAll(r.Body); string(body) != fmt.Sprintf(spec, "nginx:latest") {
			t.Errorf("body: %s", body)
		}
		if r.Header.Get(registry.AuthHeader) != "token" || r.Header.Get(api.RequestHeader) != "r1" {
			t.Errorf("headers: %v", r.Header)
		}
		fmt.Fprint(w, `{"Warnings":["warning"]}`)
	})
	s, _, err := c.InspectService(t.Context(), "web", swarm.ServiceInspectOptions{})
	if err != nil || s.Service.Spec.Name != "web" {
		t.Fatalf("inspect: %+v, %v", s, err)
	}
	s.Spec.RegistryAuth = "token"
	updated, err := c.UpdateService(client.WithRequestID(t.Context(), "r1"), s.ID, s.Version, s.Spec, client.UpdateServiceOptions{})
	if err != nil || len(updated.Warnings) != 1 {
		t.Errorf("update: %+v, %v", updated, err)
	}
	if image := s.Spec.TaskTemplate.ContainerSpec.Image; image != "nginx" {
		t.Errorf("the caller's image was changed to %s", image)
	}
}

func TestBackupVerifiesTheChecksum(t *testing.T) {
	for body, want := range map[string]error{"backup": nil, "back": errdefs.ErrDataLoss} {
		c := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(api.BackupSumHeader, fmt.Sprintf("%x", sha256.Sum256([]byte("backup"))))
			fmt.Fprint(w, body)
		})
		var out strings.Builder
		if size, err := c.Backup(t.Context(), &out); !errors.Is(err, want) || out.String() != body || size != int64(len(body)) {
			t.Errorf("%s: wrote %q, size %d, %v", body, &out, size, err)
		}
	}
}

func TestEveryRouteHasAMethod(t *testing.T) {
	mux, missing := http.NewServeMux(), map[string]bool{}
	for _, r := range route.For(route.Node | route.Leader) {
		if method, path := r.Split(); method != "" {
			mux.Handle(r.Pattern, http.NotFoundHandler())
			missing[r.Pattern] = strings.HasPrefix(path, "/shoal/v1/")
		}
	}
	for line := range requests(t) {
		method, target, _ := strings.Cut(line, " ")
		_, pattern := mux.Handler(httptest.NewRequestWithContext(t.Context(), method, target, nil))
		if pattern == "" {
			t.Errorf("%s matches no route", line)
		}
		missing[pattern] = false
	}
	for pattern, isMissing := range missing {
		if isMissing {
			t.Errorf("%s has no client method, or no entry in requests", pattern)
		}
	}
}
