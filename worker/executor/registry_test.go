package executor

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/core/taskstate"
	"shoal/worker/engine/enginetest"
	"shoal/worker/executor/pull"
)

// Words of Docker Engines and registries.
const (
	tooMany  = "toomanyrequests: You have reached your pull rate limit"
	noLogin  = "Get \"https://reg.example/v2/app/manifests/latest\": no basic auth credentials"
	badLogin = "Head \"https://reg.example/v2/app/manifests/latest\": unauthorized: authentication required"
)

func TestBusyRegistryIsAskedAgain(t *testing.T) {
	pinned := "reg.example/app@sha256:" + strings.Repeat("a", 64)
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake()
		fake.Publish(pinned)
		fake.Fail("Pull", 3, errors.New(tooMany))
		h := newHarness(t, fake)
		h.x.Set(set(imageTask("t1", pinned, ""), imageTask("t2", pinned, "")), true)
		h.after(time.Millisecond)
		if got := h.last("t1"); got.State != taskstate.Preparing || !strings.Contains(got.Err, "pull image "+pinned+": registry reg.example is overloaded or rate limiting; retrying: ") || !strings.Contains(got.Err, tooMany) {
			t.Errorf("while the registry is busy: %s %q", got.State, got.Err)
		}
		h.after(30 * time.Second)
		h.want("t1", taskstate.Running, "")
		h.want("t2", taskstate.Running, "")
		if got := fake.Calls("Pull"); got != 4 {
			t.Errorf("%d pulls, want 3 that fail and one for both tasks", got)
		}
	})
}

func TestBusyRegistryIsLeftAloneMoreAndMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake()
		fake.Fail("Pull", -1, errors.New("received unexpected HTTP status: 503 Service Unavailable"))
		h := newHarness(t, fake)
		h.x.Set(set(imageTask("t1", "reg.example/app", "")), true)
		h.after(pull.Patience - time.Second)
		if got := h.last("t1"); got.State != taskstate.Preparing || fake.Calls("Pull") < 4 || fake.Calls("Pull") > 12 {
			t.Errorf("after %s: %s after %d pulls", pull.Patience-time.Second, got.State, fake.Calls("Pull"))
		}
		h.after(pull.RestMax + 10*time.Second)
		if got := h.last("t1"); got.State != taskstate.Rejected || !strings.Contains(got.Err, "registry reg.example has been overloaded or rate limiting for 2m0s") {
			t.Errorf("in the end: %s %q", got.State, got.Err)
		}
	})
}

func TestBusyRegistryDoesNotKeepWhatIsHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake("reg.example/app")
		fake.Fail("Pull", -1, errors.New(tooMany))
		h := newHarness(t, fake)
		h.x.Set(set(imageTask("t1", "reg.example/app", "")), true)
		h.after(0)
		h.want("t1", taskstate.Running, "")
	})
}

func TestRefusedCredentialsEndTheTaskWithWhatToDo(t *testing.T) {
	const empty, login = "e30=", "eyJ1c2VybmFtZSI6ImFubiIsInBhc3N3b3JkIjoieCJ9"
	for _, c := range []struct{ name, image, auth, said, want string }{
		{"none", "reg.example/app", "", noLogin, "; the service has no credentials for registry reg.example: docker login reg.example, then shoal service update --with-registry-auth web"},
		{"empty ones", "reg.example/app", empty, noLogin, "; the service has no credentials for registry reg.example: docker login reg.example, "},
		{"wrong ones", "reg.example/app", login, badLogin, "; registry reg.example rejected the service's credentials: docker login reg.example, then "},
		{"of Docker Hub", "ann/app", "", "pull access denied for ann/app, repository does not exist", "; the service has no credentials for registry docker.io: docker login, then "},
		{"another error", "reg.example/app", "", "manifest unknown", "pull image reg.example/app: manifest unknown"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fake := enginetest.NewFake()
				fake.Fail("Pull", -1, errors.New(c.said))
				h := newHarness(t, fake)
				h.x.Set(set(imageTask("t1", c.image, c.auth)), true)
				h.after(time.Minute)
				got := h.last("t1")
				if got.State != taskstate.Rejected || !strings.HasPrefix(got.Err, "pull image "+c.image+": "+c.said) || !strings.Contains(got.Err, c.want) || fake.Calls("Pull") != 1 {
					t.Errorf("%s %q after %d pulls, want ...%q", got.State, got.Err, fake.Calls("Pull"), c.want)
				}
				if c.auth != "" && strings.Contains(got.Err, c.auth) {
					t.Error("the credentials are in the error")
				}
			})
		})
	}
}

func TestANodeWaitsForItsTurnToPull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake("reg.example/here")
		fake.Publish("reg.example/app")
		fake.Publish("reg.example/here")
		h := newHarness(t, fake)
		held := imageTask("t1", "reg.example/app", "")
		held.Hold = true
		here := imageTask("t2", "reg.example/here", "")
		here.Hold = true
		h.x.Set(set(held, here), true)
		h.after(pull.TurnTime - time.Second)
		h.want("t1", taskstate.Preparing, "")
		h.want("t2", taskstate.Running, "")
		held.Hold = false
		h.x.Set(set(held, here), true)
		h.after(0)
		h.want("t1", taskstate.Running, "")
		held.Hold = true // the word of a manager that is behind
		h.x.Set(set(held, here), true)
		h.after(0)
		h.want("t1", taskstate.Running, "")
	})
}

func TestWithoutAWordANodePullsInTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake()
		fake.Publish("reg.example/app")
		h := newHarness(t, fake)
		held := imageTask("t1", "reg.example/app", "")
		held.Hold = true
		h.x.Set(set(held), true)
		h.after(pull.TurnTime - time.Second)
		h.want("t1", taskstate.Preparing, "")
		h.after(pull.TurnTime/5 + 2*time.Second)
		h.want("t1", taskstate.Running, "")
	})
}

func TestATaskThatWaitsForItsTurnCanBeStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake())
		held := imageTask("t1", "reg.example/app", "")
		held.Hold = true
		h.x.Set(set(held), true)
		h.after(time.Second)
		h.x.Set(set(desired(held, taskstate.Shutdown)), true)
		h.after(0)
		h.want("t1", taskstate.Shutdown, "")
	})
}
