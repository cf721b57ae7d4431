package hostinfo

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Socket is a listening TCP socket or an unconnected UDP socket.
type Socket struct {
	Addr  netip.AddrPort
	Inode string
}

// Listeners returns the sockets of a protocol, "tcp" or "udp", in both families.
func Listeners(protocol string) ([]Socket, error) { return list("thread-self", protocol) }

// ListenersOf is List for the network namespace of a process. It fails if the process has exited.
func ListenersOf(pid int, protocol string) ([]Socket, error) {
	return list(strconv.Itoa(pid), protocol)
}

func list(process, protocol string) (sockets []Socket, err error) {
	for _, name := range []string{protocol, protocol + "6"} {
		table, readErr := os.ReadFile("/proc/" + process + "/net/" + name)
		if name == protocol || !errors.Is(readErr, os.ErrNotExist) { // the kernel may have no IPv6
			err = errors.Join(err, readErr)
		}
		sockets = append(sockets, ParseListeners(protocol, string(table))...)
	}
	return sockets, err
}

// ParseListeners reads a table in the format of /proc/net/tcp.
func ParseListeners(protocol, table string) (sockets []Socket) {
	state := "0A" // TCP_LISTEN
	if protocol == "udp" {
		state = "07" // TCP_CLOSE
	}
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 10 || fields[3] != state {
			continue
		}
		host, portText, _ := strings.Cut(fields[1], ":")
		raw, hostErr := hex.DecodeString(host)
		port, portErr := strconv.ParseUint(portText, 16, 16)
		if hostErr != nil || portErr != nil || len(raw)%4 != 0 {
			continue
		}
		for word := range slices.Chunk(raw, 4) { // printed as native 32-bit integers
			binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
		}
		if addr, ok := netip.AddrFromSlice(raw); ok {
			sockets = append(sockets, Socket{netip.AddrPortFrom(addr.Unmap(), uint16(port)), fields[9]})
		}
	}
	return sockets
}
