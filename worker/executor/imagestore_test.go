package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/core/taskstate"
	"shoal/worker/engine/enginetest"
)

func TestImageFromTheOtherStoreIsTransferredOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other, fake := &holder{engine: enginetest.NewFake()}, enginetest.NewFake()
		id := other.engine.Build("shop-web")
		fake.ContainerdStore = true
		h := newHarnessOf(t, fake, other.fetch)
		for _, task := range []string{"t1", "t2"} {
			h.x.Set(set(carried(task, id)), true)
			h.after(time.Minute)
			h.want(task, taskstate.Running, "")
		}
		if local, err := fake.Image(t.Context(), "shop-web"); err != nil || local.ID == id || other.calls != 1 {
			t.Errorf("image %+v, %v after %d transfers; want another ID after one", local, err, other.calls)
		}
	})
}

func TestDockerHubReplacesOnlyItsOwnImages(t *testing.T) {
	for _, c := range []struct{ containerd, built bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		synctest.Test(t, func(t *testing.T) {
			fake := enginetest.NewFake()
			fake.ContainerdStore = c.containerd
			fake.Publish("app")
			if c.built {
				fake.Build("app")
			} else if err := fake.Pull(t.Context(), "app", "", "", func() {}); err != nil {
				t.Fatal(err)
			}
			fake.Publish("app") // the tag moves
			before := fake.Calls("Pull")
			h := newHarness(t, fake)
			h.x.Set(set(imageTask("t1", "app", "")), true)
			h.after(time.Second)
			h.want("t1", taskstate.Running, "")
			if pulled := fake.Calls("Pull") > before; pulled == c.built {
				t.Errorf("%+v: pulled: %t", c, pulled)
			}
		})
	}
}
