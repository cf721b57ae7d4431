package tunnel

import (
	"bytes"
	"os"
	"testing"
)

func TestReleaseTouchesOnlyItsBuffers(t *testing.T) {
	page := os.Getpagesize()
	for _, bounds := range [][2]int{{0, 4 * page}, {1, 4*page + 1}, {page - 1, 3*page - 1}, {5, 10}, {7, 7}} {
		memory := bytes.Repeat([]byte{1}, 16*page)
		buffer := memory[bounds[0]:bounds[1]]
		new(readBuffers).release([][]byte{buffer})
		released := bytes.Count(buffer, []byte{0})
		if bytes.Count(memory, []byte{0}) != released || released <= len(buffer)-2*page {
			t.Errorf("buffer %v: %d of its bytes were released, and %d in all", bounds, released, bytes.Count(memory, []byte{0}))
		}
	}
}
