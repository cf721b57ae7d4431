package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/limit"
)

// oldSeal is the version of memberlist's first form of encryption, which no node of
// ours sends: it takes the last byte of a message for the length of a padding. The
// version itself is not sealed. So whoever hears any packet could send it again
// with this one, and the process would die of an index that is out of range.
const oldSeal = 0

// bounded is memberlist's network with limits on what strangers can cost.
type bounded struct {
	sockets
	sealAt  int // where in a stream the version of its seal is
	packets chan *memberlist.Packet
	streams chan net.Conn
	slots   chan struct{}
	refused prometheus.Counter
	log     *slog.Logger
	stop    chan struct{}
	once    sync.Once
	done    sync.WaitGroup
}

func listen(addr string, port int, label string, log *slog.Logger, refused prometheus.Counter) (*bounded, error) {
	bound, err := bind(net.ParseIP(addr), port)
	if err != nil {
		return nil, fmt.Errorf("listen for gossip: %w", err)
	}
	b := &bounded{
		sockets: bound,
		sealAt:  2 + len(label) + 5, // behind the label, a type and a length
		packets: make(chan *memberlist.Packet),
		streams: make(chan net.Conn),
		slots:   make(chan struct{}, limit.GossipStreams),
		refused: refused,
		log:     log,
		stop:    make(chan struct{}),
	}
	b.done.Go(b.admit)
	b.done.Go(b.sift)
	return b, nil
}

// sift passes packets on, but for those with the old seal.
func (b *bounded) sift() {
	buffer := make([]byte, math.MaxUint16)
	for {
		n, from, err := b.udp.ReadFrom(buffer)
		if err != nil {
			if !b.recoverFrom(err) {
				return
			}
			continue
		}
		sealed, _, err := memberlist.RemoveLabelHeaderFromPacket(buffer[:n])
		if err != nil || len(sealed) == 0 || sealed[0] == oldSeal {
			continue
		}
		select {
		case b.packets <- &memberlist.Packet{Buf: bytes.Clone(buffer[:n]), From: from, Timestamp: time.Now()}:
		case <-b.stop:
			return
		}
	}
}

// admit passes streams on while there is room.
func (b *bounded) admit() {
	for {
		conn, err := b.tcp.Accept()
		if err != nil {
			if !b.recoverFrom(err) {
				return
			}
			continue
		}
		select {
		case b.slots <- struct{}{}:
		default:
			b.refused.Inc()
			conn.Close()
			continue
		}
		stream := &stream{Conn: conn, sealAt: b.sealAt, left: limit.GossipBytes, release: sync.OnceFunc(func() { <-b.slots })}
		select {
		case b.streams <- stream:
		case <-b.stop:
			_ = stream.Close() // nobody has used it
			return
		}
	}
}

// recoverFrom pauses after an error such as a lack of descriptors, and reports whether the sockets are still open.
func (b *bounded) recoverFrom(err error) bool {
	if errors.Is(err, net.ErrClosed) {
		return false
	}
	b.log.Warn("failed to receive gossip", "error", err)
	select {
	case <-time.After(time.Second):
		return true
	case <-b.stop:
		return false
	}
}

// PacketCh implements memberlist.Transport.
func (b *bounded) PacketCh() <-chan *memberlist.Packet { return b.packets }

// StreamCh implements memberlist.Transport.
func (b *bounded) StreamCh() <-chan net.Conn { return b.streams }

// Shutdown implements memberlist.Transport.
func (b *bounded) Shutdown() error {
	var err error
	b.once.Do(func() {
		close(b.stop)
		err = errors.Join(b.tcp.Close(), b.udp.Close())
		b.done.Wait()
	})
	return err
}

// stream is an incoming connection that may send so much and no more, and not with
// the old seal.
type stream struct {
	net.Conn
	sealAt  int // bytes until the version of the seal; below 0: it has been read
	left    int
	release func()
}

// Read implements net.Conn.
func (s *stream) Read(p []byte) (int, error) {
	if s.left <= 0 {
		return 0, fmt.Errorf("gossip stream of over %d bytes: %w", limit.GossipBytes, io.ErrShortBuffer)
	}
	n, err := s.Conn.Read(p[:min(len(p), s.left)])
	if s.sealAt >= 0 && s.sealAt < n && p[s.sealAt] == oldSeal {
		return 0, fmt.Errorf("gossip stream has unsupported encryption version %d: %w", oldSeal, errdefs.ErrInvalidArgument)
	}
	s.left -= n
	s.sealAt -= n
	return n, err
}

// Close implements net.Conn.
func (s *stream) Close() error {
	s.release()
	return s.Conn.Close()
}
