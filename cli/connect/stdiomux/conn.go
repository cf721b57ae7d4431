// Package stdiomux carries any number of connections to a Unix socket over the standard input and output
// of one remote program. OpenSSH's own sharing does not suffice: sshd allows ten sessions per login, and
// ssh on Windows shares nothing.
//
// The protocol is unencrypted HTTP/2. Each connection is one POST, with the bytes of the two directions
// as the bodies of the request and the response. Clients and hosts of different versions rely on it.
package stdiomux

import (
	"errors"
	"io"
	"net"
	"net/http"
	"time"
)

// Stream is a connection whose sending side can end first.
type Stream interface {
	io.ReadWriteCloser
	CloseWrite() error
}

// Conn makes a net.Conn of a Stream. It has no deadlines.
type Conn struct{ Stream }

// LocalAddr implements net.Conn.
func (Conn) LocalAddr() net.Addr { return &net.UnixAddr{Net: "unix", Name: "stdio"} }

// RemoteAddr implements net.Conn.
func (c Conn) RemoteAddr() net.Addr { return c.LocalAddr() }

// SetDeadline implements net.Conn.
func (Conn) SetDeadline(time.Time) error { return errors.ErrUnsupported }

// SetReadDeadline implements net.Conn.
func (Conn) SetReadDeadline(time.Time) error { return errors.ErrUnsupported }

// SetWriteDeadline implements net.Conn.
func (Conn) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }

func protocols() *http.Protocols {
	var p http.Protocols
	p.SetUnencryptedHTTP2(true)
	return &p
}

func settings() *http.HTTP2Config {
	return &http.HTTP2Config{
		MaxConcurrentStreams:          10000,
		MaxReadFrameSize:              64 << 10, // text from another program is then never a valid frame
		MaxReceiveBufferPerStream:     2 << 20,  // the window of OpenSSH
		MaxReceiveBufferPerConnection: 1 << 30,  // streams that nobody reads must not block the others
	}
}
