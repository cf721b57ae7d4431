package proxy

import (
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/coder/websocket"
	"github.com/prometheus/procfs"
)

func anonymousKiB(pid int) float64 {
	status := must(must(procfs.NewProc(pid)).NewStatus())
	return float64(status.RssAnon) / 1024
}

// BenchmarkIdleWebSockets reports by how much a proxy process grows for each TLS WebSocket that has echoed one message.
// That includes garbage, but not the kernel's socket buffers.
func BenchmarkIdleWebSockets(b *testing.B) {
	const connections = 1000
	for _, size := range []int{1 << 10, 64 << 10} {
		b.Run(fmt.Sprint(size>>10, "KiB"), func(b *testing.B) {
			port, message, growth := application(b, stream), make([]byte, size), 0.0
			for b.Loop() {
				c := contender{name: "shoal", config: shoalConfig, command: []string{must(os.Executable()), "serve-routes", "1"}}
				c.start(b, port, "https")
				before := anonymousKiB(c.pid)
				for range connections {
					socket, _, err := websocket.Dial(b.Context(), "wss://h0.test/", &websocket.DialOptions{HTTPClient: c.client})
					conn := websocket.NetConn(b.Context(), must(socket, err), websocket.MessageText)
					b.Cleanup(func() { socket.CloseNow() })
					must(conn.Write(message))
					must(io.ReadFull(conn, message))
				}
				growth += anonymousKiB(c.pid) - before
			}
			b.ReportMetric(growth/float64(b.N*connections), "KiB/WebSocket")
			b.ReportMetric(0, "ns/op")
		})
	}
}
