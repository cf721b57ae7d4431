//go:build docker

package volume

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/net/pki"
	"shoal/internal/test/tiertest"
	"shoal/manager"
	"shoal/node/statedir"
)

// volumeAgentOf calls the volume agent of a host with the certificate of another.
func volumeAgentOf(t testing.TB, h, caller *lab.Host) *volumerpc.Client {
	credential := hostCredential(t, caller)
	transport := manager.NewTransport(func(ctx context.Context, addr, protocol string) (net.Conn, error) {
		d := tls.Dialer{Config: pki.ClientTLS(pki.Client{Credential: credential, Protocols: []string{protocol}})}
		return d.DialContext(ctx, "tcp", addr)
	})
	t.Cleanup(transport.CloseIdleConnections)
	return volumerpc.NewClient(transport, h.Addr+":2377")
}

func hostCredential(t testing.TB, h *lab.Host) *pki.Credential {
	dir := statedir.Dir(h.StateDir())
	key, _, err := statedir.LoadDataKey(dir.DataKey(), nil)
	if err != nil {
		t.Fatal(err)
	}
	credential, err := pki.LoadCredential(dir.CertDir(), key)
	if err != nil {
		t.Fatal(err)
	}
	return credential
}

// serveVolumePlugin installs a plugin called "dirs" on a host. Its volumes are directories.
func serveVolumePlugin(t *testing.T, h *lab.Host) (root string) {
	root, socket := t.TempDir(), filepath.Join(h.Dir, "dirs.sock")
	type volume struct{ Name, Mountpoint string }
	var mu sync.Mutex
	volumes := map[string]volume{}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct {
			Name string
			Opts map[string]string
		}
		var out struct {
			Implements []string
			Err        string
			Mountpoint string
			Volume     volume
			Volumes    []volume
		}
		json.NewDecoder(r.Body).Decode(&in)
		mu.Lock()
		defer mu.Unlock()
		v, known := volumes[in.Name]
		switch _, call, _ := strings.Cut(r.URL.Path, "."); {
		case call == "Activate", call == "Capabilities", call == "List":
			out.Implements, out.Volumes = []string{"VolumeDriver"}, slices.Collect(maps.Values(volumes))
		case call == "Create":
			volumes[in.Name] = volume{in.Name, filepath.Join(root, in.Opts["dir"])}
			os.Mkdir(volumes[in.Name].Mountpoint, 0o755)
		case !known:
			out.Err = "no such volume"
		case call == "Remove":
			delete(volumes, in.Name)
			os.RemoveAll(v.Mountpoint)
		default:
			out.Volume, out.Mountpoint = v, v.Mountpoint
		}
		json.NewEncoder(w).Encode(out)
	})}
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	if _, err := h.Run(t.Context(), "sh", "-c", "mkdir -p /etc/docker/plugins; echo unix://"+socket+" >/etc/docker/plugins/dirs.spec"); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestVolumeAgents(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 1)
	ctx, leader, h2, h3 := t.Context(), s.Host(1), s.Host(2), s.Host(3)
	source, target := volumeAgentOf(t, h2, leader), volumeAgentOf(t, h3, leader)
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	file := func(h *lab.Host, l volumespec.Location) string {
		return filepath.Join(h.Dir, "docker/shoal-volumes", l.ID, "data/f")
	}

	from := volumespec.Location{ID: "from", NodeID: hostCredential(t, h2).Identity().NodeID, Driver: volumespec.Directory}
	to := volumespec.Location{ID: "to", Storage: from.Storage}
	ok(errors.Join(source.Create(ctx, from), os.WriteFile(file(h2, from), []byte("rows"), 0o600)))
	ticket, err := source.Export(ctx, volumerpc.ExportRequest{Location: from, NodeID: hostCredential(t, h3).Identity().NodeID})
	ok(err)
	request := volumerpc.CopyRequest{From: from, To: to, Addr: h2.Addr + ":2377", Ticket: ticket, Final: true}
	_, err = target.Copy(ctx, request, nil)
	ok(err)
	if got, err := os.ReadFile(file(h3, to)); string(got) != "rows" {
		t.Errorf("copied between workers: %q, %v", got, err)
	}
	if _, err := volumeAgentOf(t, leader, leader).Copy(ctx, request, nil); !errdefs.IsPermissionDenied(err) {
		t.Errorf("with the ticket of another node: %v", err)
	}
	if err := volumeAgentOf(t, h2, h3).Delete(ctx, from); !errdefs.IsPermissionDenied(err) {
		t.Errorf("called by a worker: %v", err)
	}

	l := volumespec.Location{ID: "p", EngineName: "p", Driver: volumespec.Plugin, Plugin: "dirs", Options: map[string]string{"dir": "a"}}
	expect := func(when string, examined, exists bool) volumerpc.Inventory {
		t.Helper()
		inventory, err := source.Inventory(ctx, volumerpc.InventoryRequest{Locations: []volumespec.Location{l}})
		ok(err)
		if o, found := inventory.Locations[l.ID]; found != examined || o.Exists != exists {
			t.Errorf("%s: %+v", when, inventory.Locations)
		}
		return inventory
	}
	expect("without the plugin", false, false)
	root := serveVolumePlugin(t, h2)
	ok(source.Create(ctx, l))
	_, err = source.Activate(ctx, l)
	ok(err)
	_, err = h2.Docker(ctx, "volume", "create", "-d", "dirs", "-o", "dir=b", "theirs")
	ok(err)
	if got := expect("created", true, true); !slices.Equal(got.Remote, []string{"theirs"}) || len(got.Engine) != 0 {
		t.Errorf("remote volumes %v, local ones %v", got.Remote, got.Engine)
	}
	if _, err := source.Export(ctx, volumerpc.ExportRequest{Location: l, NodeID: "any"}); !errdefs.IsFailedPrecondition(err) {
		t.Errorf("export of a plugin's volume: %v", err)
	}
	ok(source.SetAside(ctx, l))
	_, err = os.Stat(filepath.Join(root, "a"))
	ok(errors.Join(err, source.SetAside(ctx, l), source.Delete(ctx, l), source.Delete(ctx, l)))
	expect("deleted", true, false)
}

func TestTaskMountsAPluginClaim(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 2, 1)
	h1, h2 := s.Host(1), s.Host(2)
	root := serveVolumePlugin(t, h2)
	harness.Shoal(t, h1, "volume", "class", "create", "--driver", "plugin", "--plugin", "dirs", "--opt", "dir=a", "--constraint", "node.hostname==h2", "dirs")
	harness.Shoal(t, h1, "volume", "create", "--class", "dirs", "--access", "single-writer", "data")
	harness.Shoal(t, h1, "service", "create", "--no-resolve-image", "--name", "web", "--mount", "src=data,dst=/data", harness.Image)
	harness.Must(t, os.WriteFile(filepath.Join(root, "a", "f"), []byte("stored by the plugin"), 0o600))
	harness.Shoal(t, h1, "service", "update", "--no-resolve-image", "--force", "web")
	id := s.Converged(t, h1, "web", 1)[0].Status.ContainerStatus.ContainerID
	if out, err := h2.Docker(t.Context(), "cp", id+":/data/f", "-"); err != nil || !strings.Contains(out, "stored by the plugin") {
		t.Errorf("the replacement task lacks the plugin's data: %v", err)
	}
	harness.Shoal(t, h1, "service", "rm", "web")
	harness.Shoal(t, h1, "volume", "rm", "--purge", "data")
	harness.WaitFor(t, "the plugin to delete the data", func() (string, bool) {
		_, err := os.Stat(filepath.Join(root, "a"))
		return fmt.Sprint(err), errors.Is(err, fs.ErrNotExist)
	})
}
