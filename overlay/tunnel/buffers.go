package tunnel

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
	"golang.zx2c4.com/wireguard/conn"
	"golang.zx2c4.com/wireguard/tun"
)

// releaseEvery limits the cost of releasing buffers that are soon used again.
const releaseEvery = 30 * time.Second

// readBuffers returns the memory of a reader's buffers to the kernel. Each of the three readers of
// wireguard-go holds 128 buffers of 64 KiB, and a quiet tunnel uses only the start of the first few.
type readBuffers struct{ releasedAt time.Time }

// release must be called just before a read, when the buffers have no content.
func (r *readBuffers) release(buffers [][]byte) {
	if time.Since(r.releasedAt) < releaseEvery {
		return
	}
	r.releasedAt = time.Now()
	for _, buffer := range buffers {
		wholePages := buffer[:len(buffer)-len(buffer)%os.Getpagesize()]
		_ = unix.Madvise(wholePages, unix.MADV_DONTNEED) // it refuses a buffer that starts within a page
	}
}

func releasingReceiver(receive conn.ReceiveFunc) conn.ReceiveFunc {
	var buffers readBuffers
	return func(packets [][]byte, sizes []int, from []conn.Endpoint) (int, error) {
		buffers.release(packets)
		return receive(packets, sizes, from)
	}
}

// releasingTUN has one reader.
type releasingTUN struct {
	tun.Device

	buffers readBuffers
}

// Read implements tun.Device.
func (t *releasingTUN) Read(packets [][]byte, sizes []int, offset int) (int, error) {
	t.buffers.release(packets)
	return t.Device.Read(packets, sizes, offset)
}
