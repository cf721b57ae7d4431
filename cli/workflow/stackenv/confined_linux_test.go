package stackenv

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/google/go-cmp/cmp"
)

func TestMain(m *testing.M) {
	if isHelper, _ := RunHelper(os.Args[1:]); !isHelper { // a helper that fails has no output
		m.Run()
	}
}

func TestAChildLoadsWhatThisProcessWould(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("chroot needs root")
	}
	load := func(l Loader) string {
		d, err := l.Load(t.Context(), shop(map[string]*string{"WORD": new("new"), "FLAVOR": new("a")}))
		if err != nil {
			t.Fatal(err)
		}
		for i := range d.Request.Inputs.Variables {
			d.Request.Inputs.Variables[i].UpdatedAt = time.Time{}
		}
		text, _ := json.MarshalIndent(d, "", " ")
		return string(text)
	}
	if diff := cmp.Diff(load(LocalLoader{}), load(NewConfinedLoader())); diff != "" {
		t.Errorf("(-local +confined):\n%s", diff)
	}
	_, err := NewConfinedLoader().Load(t.Context(), shop(map[string]*string{"NEW": new("a")}))
	if !errdefs.IsInvalidArgument(err) || !strings.Contains(err.Error(), "no file of stack shop uses NEW") {
		t.Errorf("got %v", err)
	}
}
