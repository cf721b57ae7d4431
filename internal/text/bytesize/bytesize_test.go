package bytesize

import (
	"testing"

	"github.com/docker/go-units"
)

func TestExactSizesAreReadBack(t *testing.T) {
	for _, want := range []string{"0B", "1000B", "1536K", "128M", "2G", "2048T"} {
		bytes, err := units.RAMInBytes(want)
		if got := Exact(bytes); err != nil || got != want {
			t.Errorf("got %s, want %s: %v", got, want, err)
		}
	}
}
