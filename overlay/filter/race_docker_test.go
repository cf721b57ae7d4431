//go:build docker

package filter

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"shoal/internal/test/tiertest"
)

// flood opens connections from a namespace until stop is set.
func (y *yard) flood(from string, to [4]byte, port int, stop *atomic.Bool) (sent, refused int) {
	runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
	if err := netns.Set(y.namespaces[from]); err != nil {
		y.t.Error(err)
		return 0, 0
	}
	for ; !stop.Load(); sent++ {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
		if err != nil {
			y.t.Error(err)
			break
		}
		if unix.Connect(fd, &unix.SockaddrInet4{Addr: to, Port: port}) == unix.ECONNREFUSED {
			refused++
		}
		unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		unix.Close(fd)
	}
	return sent, refused
}

func TestNoConnectionIsRefusedDuringATransaction(t *testing.T) {
	tiertest.FullOnly(t)
	for name, change := range map[string]func(w *Want, round int){
		"backends change": func(w *Want, round int) {
			w.Ports[0].Backends = slices.Repeat(w.Ports[0].Backends, 1+round%2)
		},
		"table replaced": func(w *Want, round int) { w.SealedPort += round % 2 },
	} {
		t.Run(name, func(t *testing.T) {
			y := newYard(t)
			y.serve("b1", "80")
			y.serve("b2", "80")
			f := newFilter(t)
			apply(t, f, both())
			var stop atomic.Bool
			var clients sync.WaitGroup
			defer clients.Wait()
			defer stop.Store(true)
			clients.Go(func() {
				sent, refused := y.flood("out", [4]byte{192, 0, 2, 1}, 8080, &stop)
				t.Logf("%d connections", sent)
				if refused > 0 || sent == 0 {
					t.Errorf("%d of %d connections were refused", refused, sent)
				}
			})
			for round := range 600 {
				w := both()
				change(&w, round)
				apply(t, f, w)
			}
		})
	}
}
