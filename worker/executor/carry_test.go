package executor

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine/enginetest"
)

// carried is a task whose image was built on another engine.
func carried(id, imageID string) assignment.Task {
	t := imageTask(id, "shop-web:latest", "")
	t.Spec.Run = &runspec.Spec{ImageID: imageID}
	return t
}

// holder is another node's engine, behind the managers.
type holder struct {
	engine *enginetest.Fake
	calls  int
	fail   []error // of the next calls
	cut    bool    // the next answer breaks off
}

func (h *holder) fetch(_ context.Context, id string) (io.ReadCloser, error) {
	h.calls++
	if len(h.fail) > 0 {
		err := h.fail[0]
		h.fail = h.fail[1:]
		return nil, err
	}
	var archive bytes.Buffer
	if err := h.engine.Save(&archive, id); err != nil {
		return nil, err
	}
	if h.cut {
		h.cut = false
		archive.Truncate(600)
	}
	return io.NopCloser(&archive), nil
}

func TestImageComesFromAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := &holder{engine: enginetest.NewFake(), cut: true}
		id := other.engine.Build("shop-web")
		fake := enginetest.NewFake("shop-web") // an older one has the name
		fake.Delay("Load", time.Second)
		h := newHarnessOf(t, fake, other.fetch)
		var tasks []assignment.Task
		for i := range 10 {
			tasks = append(tasks, carried(fmt.Sprint("t", i), id))
		}
		h.x.Set(tasks, true)
		h.after(10 * time.Second)
		for _, task := range tasks {
			h.want(task.ID, taskstate.Running, "")
		}
		if other.calls != 2 || fake.Calls("Pull") != 0 {
			t.Errorf("fetched %d times, pulled %d times; want 2, for the first broke off, and 0", other.calls, fake.Calls("Pull"))
		}
		for _, c := range h.containers() {
			if spec, _ := fake.Spec(c.ID); spec.Config.Image != id {
				t.Errorf("container of image %s, want %s", spec.Config.Image, id)
			}
		}
		if got, err := fake.Image(t.Context(), "shop-web:latest"); err != nil || got.ID != id {
			t.Errorf("the name is of %v, %v; want %s", got, err, id)
		}
		if _, err := fake.Image(t.Context(), "stolen:latest"); !errdefs.IsNotFound(err) {
			t.Errorf("a name that the other node gave: %v", err)
		}
	})
}

func TestImageThatIsHereIsNotFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake()
		id := fake.Build("shop-web")
		fake.Build("shop-web") // the name has gone on
		h := newHarness(t, fake)
		h.x.Set(set(carried("t1", id)), true)
		h.after(time.Second)
		h.want("t1", taskstate.Running, "")
	})
}

func TestImageThatNoNodeHas(t *testing.T) {
	id := "sha256:" + strings.Repeat("a", 64)
	away := errdefs.ErrUnavailable.WithMessage("no node that answers has it, and h3 does not answer")
	for _, c := range []struct {
		name  string
		fail  error
		after time.Duration
		state taskstate.State
		err   string
	}{
		{"nowhere", errdefs.ErrNotFound.WithMessage("no node has it"), time.Second, taskstate.Rejected, "no node has it: rebuild it with 'shoal stack deploy'"},
		{"a node is away", away, time.Minute, taskstate.Preparing, "h3 does not answer"},
		{"a long restore", errdefs.ErrConflict, time.Hour, taskstate.Preparing, "being restored from a backup"},
		{"it stays away", away, 5 * time.Minute, taskstate.Rejected, "for 2m0s: no node that answers has it, and h3 does not answer: rebuild it"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarnessOf(t, enginetest.NewFake(), func(context.Context, string) (io.ReadCloser, error) { return nil, c.fail })
				h.x.Set(set(carried("t1", id)), true)
				h.after(c.after)
				if got := h.last("t1"); got.State != c.state || !strings.Contains(got.Err, "image shop-web:latest (sha256:aaaaaaaaaaaa) could not be transferred") || !strings.Contains(got.Err, c.err) {
					t.Errorf("%s %q, want %s %q", got.State, got.Err, c.state, c.err)
				}
			})
		})
	}
}
