package ingress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"shoal/internal/host/helperproc"
)

func sendListeners(conn *net.UnixConn, listeners [2]net.Listener) error {
	var fds []int
	for _, l := range listeners {
		tcp, ok := l.(*net.TCPListener)
		if !ok {
			continue
		}
		file, err := helperproc.Duplicate(tcp)
		if errors.Is(err, net.ErrClosed) { // the process is draining
			continue
		} else if err != nil {
			return err
		}
		defer file.Close()
		fds = append(fds, int(file.Fd()))
	}
	_, _, err := conn.WriteMsgUnix([]byte{0}, unix.UnixRights(fds...), nil)
	return err
}

// listeners are the daemon's copies of the sockets, by port. They queue connections while no process runs.
type listeners map[uint16]*os.File

// receive adds the sockets of a process.
func (ls listeners) receive(conn *net.UnixConn) error {
	rights := make([]byte, unix.CmsgSpace(4*len(spec{}.Ports)))
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), rights)
	if err != nil {
		return err
	}
	messages, err := unix.ParseSocketControlMessage(rights[:n])
	for _, message := range messages {
		fds, _ := unix.ParseUnixRights(&message) // other messages carry no sockets
		for _, fd := range fds {
			port, file := portOf(fd), os.NewFile(uintptr(fd), "socket")
			if port == 0 || ls[port] != nil {
				file.Close()
				continue
			}
			ls[port] = file
		}
	}
	return err
}

func portOf(fd int) uint16 {
	addr, _ := unix.Getsockname(fd) // nil after an error
	switch addr := addr.(type) {
	case *unix.SockaddrInet4:
		return uint16(addr.Port)
	case *unix.SockaddrInet6:
		return uint16(addr.Port)
	}
	return 0
}

func (ls listeners) bind(ctx context.Context, host string, port uint16) error {
	if ls[port] != nil {
		return nil
	}
	var config net.ListenConfig
	config.SetMultipathTCP(false)
	l, err := config.Listen(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(int(port))))
	if errors.Is(err, unix.EADDRINUSE) {
		return fmt.Errorf("port %d is in use: stop that program (ss -tlpn shows it), or choose another port with 'shoal route settings'", port)
	} else if err != nil {
		return err
	}
	defer l.Close()
	file, err := helperproc.Duplicate(l.(*net.TCPListener))
	if err == nil {
		ls[port] = file
	}
	return err
}

func (ls listeners) closeExcept(ports ...uint16) {
	for port, file := range ls {
		if !slices.Contains(ports, port) {
			file.Close()
			delete(ls, port)
		}
	}
}
