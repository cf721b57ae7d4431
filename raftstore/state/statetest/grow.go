package statetest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// Size is how large a cluster is.
type Size struct{ Nodes, Services, Tasks int }

// String names the size in the way that benchstat compares by.
func (s Size) String() string {
	return fmt.Sprintf("nodes=%d/services=%d/tasks=%d", s.Nodes, s.Services, s.Tasks)
}

// Sizes are the clusters that growth is measured on, small to large. The largest
// takes gigabytes and minutes, and is among them only where SHOAL_GROWTH is "all".
func Sizes() []Size {
	sizes := []Size{{100, 50, 1_000}, {1_000, 500, 20_000}, {10_000, 5_000, 200_000}}
	if os.Getenv("SHOAL_GROWTH") == "all" {
		sizes = append(sizes, Size{10_000, 5_000, 1_000_000})
	}
	return sizes
}

// Grow measures an operation on clusters of these sizes, one after the other. setup
// makes a cluster and returns the operation, which is told how often it was run
// before. Beside the time it reports the time on the CPU, of all threads: that hardly
// depends on what else the machine has to do.
func Grow(b *testing.B, sizes []Size, setup func(*testing.B, Size) (operation func(i int))) {
	for _, size := range sizes {
		b.Run(size.String(), func(b *testing.B) {
			operation := setup(b, size)
			runtime.GC() // what setup has left is not to be paid for by the operation
			before, n := CPU(b), 0
			for ; b.Loop(); n++ {
				operation(n)
			}
			b.ReportMetric(float64(CPU(b)-before)/float64(n), "cpu-ns/op")
		})
	}
}

// CPU is the time that all threads of the process have been on the CPU.
func CPU(t testing.TB) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		t.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// Grown is a settled cluster of a size: every task runs, and ten services share
// a network. Objects are named by their number: see ID.
func Grown(s Size) *Store {
	store := New()
	s.Each(1000, func(objs []state.Object) { store.Put(objs...) })
	return store
}

// ID is the id of node, service, task or network n of a grown cluster. Like real
// ones, ids have 25 characters and no order.
func ID(k state.Kind, n int) string {
	sum := sha256.Sum256([]byte(string(k) + strconv.Itoa(n)))
	return hex.EncodeToString(sum[:])[:25]
}

// Each hands out the objects of a grown cluster, at most chunk at a time and
// nodes, networks, services and tasks apart. A service comes with its revision.
func (s Size) Each(chunk int, put func([]state.Object)) {
	var objs []state.Object
	some := func(n int, object func(i int) []state.Object) {
		for i := range n {
			if objs = append(objs, object(i)...); len(objs) >= chunk-1 || i == n-1 {
				put(objs)
				objs = nil
			}
		}
	}
	some(s.Nodes, func(i int) []state.Object { return []state.Object{s.Node(i)} })
	some((s.Services+9)/10, func(i int) []state.Object { return []state.Object{network(i)} })
	some(s.Services, func(i int) []state.Object {
		service, revision := s.Service(i)
		return []state.Object{service, revision}
	})
	some(s.Tasks, func(i int) []state.Object { return []state.Object{s.Task(i)} })
}

// Node is node number i, which has a place in the mesh and much room.
func (s Size) Node(i int) *state.Node {
	return Node(ID(state.KindNode, i), func(n *state.Node) {
		n.Description.Hostname = "node" + strconv.Itoa(i)
		n.Description.Resources = swarm.Resources{NanoCPUs: 64e9, MemoryBytes: 256 << 30}
		n.Spec.Labels["zone"] = string(rune('a' + i%3))
		addr := netip.AddrFrom4([4]byte{172, 16, byte(i >> 8), byte(i)})
		n.Addr, n.Status.Addr, n.Boot = addr.String()+":2377", addr.String(), "boot"
		n.MeshIndex = i + 1
	})
}

func network(i int) *state.Network {
	subnet := netip.PrefixFrom(address(i, 0), 17)
	n := &state.Network{VNI: uint32(4097 + i), Pools: []state.Pool{{Subnet: subnet, Gateway: subnet.Addr().Next()}}} //nolint:gosec // few
	n.ID, n.Spec.Name = ID(state.KindNetwork, i), "net"+strconv.Itoa(i)
	return n
}

// address is number host of network i; there is room for 512 of them.
func address(i, host int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(i >> 1), byte(i&1<<7 | host>>8), byte(host)})
}

// Service is service number i and its revision.
func (s Size) Service(i int) (*state.Service, *state.Revision) {
	on := ID(state.KindNetwork, i/10)
	replicas := uint64((s.Tasks - i + s.Services - 1) / s.Services) //nolint:gosec // not below 0
	service, revision := Service(ID(state.KindService, i), replicas, func(spec *swarm.ServiceSpec) {
		spec.Name = "service" + strconv.Itoa(i)
		spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: on}}
		spec.TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{MemoryBytes: 64 << 20}}
	})
	vip := netip.PrefixFrom(address(i/10, 2+i%10), 17)
	service.Endpoint = swarm.Endpoint{
		Spec:       swarm.EndpointSpec{Mode: swarm.ResolutionModeVIP},
		VirtualIPs: []swarm.EndpointVirtualIP{{NetworkID: on, Addr: vip.String()}},
	}
	return service, revision
}

// Task is task number i, which belongs to service i modulo Services and runs on
// node i modulo Nodes.
func (s Size) Task(i int) *state.Task {
	service, slot := i%s.Services, i/s.Services+1
	return Task(ID(state.KindTask, i), ID(state.KindService, service), slot, ID(state.KindNode, i%s.Nodes), func(t *state.Task) {
		container := sha256.Sum256([]byte(t.ID))
		t.Status = taskstate.Status{
			State: taskstate.Running, At: time.Unix(1_800_000_000, 0).UTC(), Message: "started",
			ContainerID: hex.EncodeToString(container[:]), PID: 1000 + i,
		}
		at := address(service/10, 12+service%10+(slot-1)*10)
		t.Networks = []state.TaskNetwork{{NetworkID: ID(state.KindNetwork, service/10), Addrs: []netip.Prefix{netip.PrefixFrom(at, 17)}}}
	})
}
