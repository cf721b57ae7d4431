package probe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// Namespace connects to a task from inside its network namespace, so that probes need no
// route from the host and no program in the image.
type Namespace struct {
	pid int

	mu         sync.Mutex
	addr       netip.Addr
	task, host *os.File // opened on first use; task is nil for the host's own namespace
}

// NewNamespace returns the network namespace of a process. addr is the task's address. If it is
// not valid, the first address in the namespace is used, or the loopback address if there is none.
func NewNamespace(pid int, addr netip.Addr) *Namespace { return &Namespace{pid: pid, addr: addr} }

// Close releases the namespace. No Dial may be in progress.
func (n *Namespace) Close() {
	_, _ = n.task.Close(), n.host.Close() // read-only, and possibly nil
}

// Host implements Network.
func (n *Namespace) Host() (string, error) {
	addr, err := n.open()
	return addr.String(), err
}

// open keeps the namespace open, so that a reused process ID cannot redirect later checks.
func (n *Namespace) open() (netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.host == nil {
		task, host, err := openNamespaces(n.pid)
		if err != nil {
			return netip.Addr{}, fmt.Errorf("open the network namespace: %w", err)
		}
		n.task, n.host = task, host
	}
	if n.addr.IsValid() {
		return n.addr, nil
	}
	err := n.inside(func(func()) (err error) {
		n.addr, err = firstAddr()
		return err
	})
	return n.addr, err
}

func openNamespaces(pid int) (task, host *os.File, err error) {
	runtime.LockOSThread() // another goroutine could take this thread into a namespace
	host, err = os.Open("/proc/thread-self/ns/net")
	runtime.UnlockOSThread()
	if err != nil {
		return nil, nil, err
	}
	if task, err = os.Open(fmt.Sprintf("/proc/%d/ns/net", pid)); err != nil {
		return nil, nil, errors.Join(err, host.Close())
	}
	a, errA := task.Stat()
	b, errB := host.Stat()
	if errA == nil && errB == nil && os.SameFile(a, b) {
		_ = task.Close() // read-only
		return nil, host, nil
	}
	return task, host, nil
}

// firstAddr returns the first global address in the thread's namespace. The kernel lists IPv4 first.
func firstAddr() (netip.Addr, error) {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("list the addresses of the task: %w", err)
	}
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().IsGlobalUnicast() {
			return p.Addr(), nil
		}
	}
	return netip.AddrFrom4([4]byte{127, 0, 0, 1}), nil
}

// Dial implements Network.
func (n *Namespace) Dial(ctx context.Context, port uint16) (net.Conn, error) {
	addr, err := n.open()
	if err != nil {
		return nil, err
	}
	network := "tcp4"
	if addr.Is6() {
		network = "tcp6"
	}
	var conn net.Conn
	err = n.inside(func(leave func()) error {
		created := false
		// A socket stays in the namespace it was created in, so no thread waits for the connection.
		dialer := net.Dialer{KeepAlive: -1, Control: func(string, string, syscall.RawConn) error {
			if created { // the dialer retries some errors, and that socket would be the host's
				return syscall.ECONNREFUSED
			}
			leave()
			created = true
			return nil
		}}
		tcp, err := dialer.DialTCP(ctx, network, netip.AddrPort{}, netip.AddrPortFrom(addr, port))
		switch {
		case err == nil:
			conn = tcp
			return nil
		case created:
			return failure(err)
		default: // such as a daemon without file descriptors, which is not the task's fault
			return err
		}
	})
	return conn, err
}

// inside runs f on a thread in the namespace. f may call leave to release the thread early.
func (n *Namespace) inside(f func(leave func()) error) error {
	if n.task == nil {
		return f(func() {})
	}
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // a thread that cannot return ends with this goroutine
		if err := unix.Setns(int(n.task.Fd()), unix.CLONE_NEWNET); err != nil {
			runtime.UnlockOSThread()
			done <- fmt.Errorf("enter the network namespace: %w", err)
			return
		}
		leave := sync.OnceFunc(func() {
			if unix.Setns(int(n.host.Fd()), unix.CLONE_NEWNET) == nil {
				runtime.UnlockOSThread()
			}
		})
		err := f(leave)
		leave()
		done <- err
	}()
	return <-done
}
