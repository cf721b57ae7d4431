package harness

import (
	"bytes"
	"encoding/binary"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/integration/lab"
)

// Capture watches one link of each host. stop returns how many packets passed, and how many of them contained text.
func Capture(t testing.TB, hosts []*lab.Host, link, text string) (stop func() (packets, readable int64)) {
	t.Helper()
	var all, matches atomic.Int64
	var readers sync.WaitGroup
	var sockets []*os.File
	for _, h := range hosts {
		socket := packetSocket(t, h, link)
		sockets = append(sockets, socket)
		readers.Go(func() {
			packet := make([]byte, 1<<16)
			for {
				n, err := socket.Read(packet)
				if err != nil {
					return
				}
				all.Add(1)
				if bytes.Contains(packet[:n], []byte(text)) {
					matches.Add(1)
				}
			}
		})
	}
	return func() (int64, int64) {
		for _, socket := range sockets {
			socket.Close()
		}
		readers.Wait()
		return all.Load(), matches.Load()
	}
}

func packetSocket(t testing.TB, h *lab.Host, name string) *os.File {
	t.Helper()
	everything := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL))
	var fd int
	Must(t, HostNamespace(h).Do(func() error {
		link, err := net.InterfaceByName(name)
		if err != nil {
			return err
		}
		// Protocol 0 receives nothing until the socket is bound to the link.
		if fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0); err != nil {
			return err
		}
		return unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: everything, Ifindex: link.Index})
	}))
	return os.NewFile(uintptr(fd), "capture on "+h.Name)
}
