package tunnel

import (
	"bytes"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestReleaseTouchesOnlyItsBuffers(t *testing.T) {
	page := os.Getpagesize()
	memory, err := unix.Mmap(-1, 0, 8*page, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(memory)
	for _, test := range []struct{ from, to, want int }{{page, 4 * page, 3 * page}, {0, 4*page - 1, 3 * page}, {1, 4 * page, 0}, {0, 10, 0}} {
		copy(memory, bytes.Repeat([]byte{1}, len(memory)))
		buffer := memory[test.from:test.to]
		new(readBuffers).release([][]byte{buffer})
		inside := bytes.Count(buffer, []byte{0})
		if all := bytes.Count(memory, []byte{0}); inside != test.want || all != test.want {
			t.Errorf("%+v: %d of its bytes were released, and %d in all", test, inside, all)
		}
	}
}
