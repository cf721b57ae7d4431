package enginetest

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/worker/engine"
)

// Fake is an engine in memory, for tests. Its containers run the program that
// their command names:
//
//	serve      until stopped, then ends with 0
//	ignore     until killed, at the end of the grace period
//	exit N     ends with N at once
//	unstarted  cannot be started
//
// A health check whose last word is "ok" finds its container healthy, any
// other one unhealthy, after its interval.
type Fake struct {
	Description swarm.NodeDescription
	Version     string // API version; 1.41
	// ContainerdStore gives new images IDs and digests as the containerd image store does.
	ContainerdStore bool

	mu         sync.Mutex
	containers map[string]*fakeContainer
	networks   map[string]engine.Network // by id
	images     map[string]engine.Image   // by full reference
	registry   map[string]engine.Image   // what Pull finds, by full reference
	faults     map[string][]fault
	cuts       map[string]int // answers still to be lost, by method
	calls      map[string]int
	watchers   map[chan engine.Event]fakeWatch
	gone       chan struct{} // closed while the engine is down
	port       int
}

type fakeContainer struct {
	engine.Container
	spec   engine.Spec
	places []place
	ended  chan struct{} // closed when it no longer runs
	check  *time.Timer

	commands []container.ExecOptions
	usage    fakeUsage
}

type fakeWatch struct{ label, value string }

type fault struct {
	times int // -1: always
	delay time.Duration
	err   error
}

// fakePlatform is that of every image until it is pulled for another.
const fakePlatform = "linux/amd64"

// NewFake returns an engine without containers that has these images.
func NewFake(images ...string) *Fake {
	f := &Fake{
		Version: "1.41",
		Description: swarm.NodeDescription{
			Hostname: "fake", Platform: swarm.Platform{Architecture: "x86_64", OS: "linux"},
			Resources: swarm.Resources{NanoCPUs: 2e9, MemoryBytes: 4 << 30},
			Engine:    swarm.EngineDescription{EngineVersion: "20.10.24"},
		},
		containers: map[string]*fakeContainer{}, networks: map[string]engine.Network{}, images: map[string]engine.Image{}, registry: map[string]engine.Image{},
		faults: map[string][]fault{}, cuts: map[string]int{}, calls: map[string]int{}, watchers: map[chan engine.Event]fakeWatch{},
		gone: make(chan struct{}), port: 32767,
	}
	for _, ref := range images {
		f.images[full(ref)] = engine.Image{ID: "sha256:" + randomHex(), Platform: fakePlatform}
	}
	return f
}

// Publish makes Pull find ref in its registry.
func (f *Fake) Publish(ref string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	digest := "sha256:" + randomHex()
	img := engine.Image{ID: "sha256:" + randomHex(), Digests: []string{withDigest(ref, digest)}, Platform: fakePlatform}
	if f.ContainerdStore {
		img.ID = digest
	}
	f.registry[full(ref)], f.registry[full(img.Digests[0])] = img, img
}

// Fail makes the next times calls of a method fail with err; -1: all of them,
// until Fail is called again with nil.
func (f *Fake) Fail(method string, times int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults[method] = nil
	if err != nil {
		f.faults[method] = []fault{{times: times, err: err}}
	}
}

// Cut makes the next times calls of Create, Start, Stop, Remove, Connect,
// CreateNetwork or RemoveNetwork do their work and lose the answer.
func (f *Fake) Cut(method string, times int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cuts[method] = times
}

// answerLocked is how a call that has done its work ends.
func (f *Fake) answerLocked(method string) error {
	if f.cuts[method] == 0 {
		return nil
	}
	f.cuts[method]--
	return fmt.Errorf("fake engine: answer lost: %w", errdefs.ErrUnavailable)
}

// Delay makes each call of a method take d.
func (f *Fake) Delay(method string, d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults[method] = append(f.faults[method], fault{times: -1, delay: d})
}

// Calls returns how often a method was called.
func (f *Fake) Calls(method string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.calls[method]
}

// Down stops the engine, and with it all containers, or starts it again.
func (f *Fake) Down(down bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !down {
		f.gone = make(chan struct{})
		return
	}
	close(f.gone)
	for _, c := range f.containers {
		c.end(137)
	}
}

// RestartLive ends the connections to the engine and keeps its containers, as a restart with live-restore does.
func (f *Fake) RestartLive() {
	f.mu.Lock()
	defer f.mu.Unlock()
	close(f.gone)
	f.gone = make(chan struct{})
}

// Kill ends a container from outside.
func (f *Fake) Kill(id string, code int, oom bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.find(id); c != nil && c.State == engine.Running {
		c.OOMKilled = oom
		f.end(c, code)
	}
}

// KillSilently is Kill, but its event is lost.
func (f *Fake) KillSilently(id string, code int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.find(id); c != nil {
		c.end(code)
	}
}

// LoseSilently removes a container, and its event is lost.
func (f *Fake) LoseSilently(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.find(id); c != nil {
		c.end(137)
		delete(f.containers, c.ID)
	}
}

// SetHealth makes the health check of a container say h.
func (f *Fake) SetHealth(id string, h engine.Health) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.find(id); c != nil && c.State == engine.Running {
		c.Health = h
		if h == engine.Suspended { // a pause stops the engine's checks
			c.check.Stop()
			c.HealthCheck = engine.HealthCheckOf(c.spec.Config)
		}
		f.tell(c)
	}
}

// Spec returns what a container was created from.
func (f *Fake) Spec(id string) (engine.Spec, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.find(id)
	if c == nil {
		return engine.Spec{}, false
	}
	return c.spec, true
}

// Containers returns all containers, in the order of their names.
func (f *Fake) Containers() []engine.Container {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []engine.Container
	for _, c := range f.containers {
		all = append(all, *c.seen())
	}
	slices.SortFunc(all, func(a, b engine.Container) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// begin counts a call, waits as told and returns its fault, if it has one.
func (f *Fake) begin(ctx context.Context, method string) error {
	f.mu.Lock()
	f.calls[method]++
	var delay time.Duration
	var err error
	for i := range f.faults[method] {
		ft := &f.faults[method][i]
		delay += ft.delay
		if ft.err != nil && ft.times != 0 {
			ft.times--
			err = ft.err
		}
	}
	gone := f.gone
	f.mu.Unlock()
	if delay > 0 {
		timer := time.NewTimer(delay)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		case <-gone:
		}
	}
	select {
	case <-gone:
		return fmt.Errorf("fake engine is down: %w", errdefs.ErrUnavailable)
	default:
	}
	if ctx.Err() != nil {
		return interrupted(ctx)
	}
	return err
}

func (f *Fake) find(id string) *fakeContainer {
	if c := f.containers[id]; c != nil {
		return c
	}
	for _, c := range f.containers {
		if c.Name == id {
			return c
		}
	}
	return nil
}

func (f *Fake) end(c *fakeContainer, code int) {
	c.end(code)
	f.tell(c)
}

func (c *fakeContainer) end(code int) {
	if c.State != engine.Running {
		return
	}
	c.State, c.Health, c.PID, c.ExitCode, c.Ports, c.Addrs = engine.Exited, engine.NoHealth, 0, code, nil, nil
	if c.check != nil {
		c.check.Stop()
	}
	close(c.ended)
}

// tell queues an event for whoever watches; a full queue loses it, as a real
// stream may.
func (f *Fake) tell(c *fakeContainer) {
	for ch, w := range f.watchers {
		if c.Labels[w.label] != w.value {
			continue
		}
		select {
		case ch <- engine.Event{ContainerID: c.ID, Name: c.Name, Labels: c.Labels}:
		default:
		}
	}
}

func (f *Fake) bind(c *fakeContainer) {
	if c.spec.HostConfig == nil {
		return
	}
	for port, bindings := range c.spec.HostConfig.PortBindings {
		for _, b := range bindings {
			number, _ := strconv.ParseUint(b.HostPort, 10, 16) // without one, a port is chosen
			published := uint32(number)
			if published == 0 {
				f.port++
				published = uint32(f.port)
			}
			c.Ports = append(c.Ports, swarm.PortConfig{
				Protocol: swarm.PortConfigProtocol(port.Proto()), TargetPort: uint32(port.Int()),
				PublishedPort: published, PublishMode: swarm.PortConfigPublishModeHost,
			})
		}
	}
}

func (f *Fake) startCheck(c *fakeContainer, hc *container.HealthConfig) {
	if hc == nil || len(hc.Test) == 0 || hc.Test[0] == "NONE" {
		return
	}
	c.Health = engine.Starting
	c.HealthCheck = engine.HealthCheckOf(c.spec.Config)
	verdict := engine.Unhealthy
	if hc.Test[len(hc.Test)-1] == "ok" {
		verdict = engine.Healthy
	}
	c.check = time.AfterFunc(hc.Interval, func() { f.SetHealth(c.ID, verdict) })
}

// program returns what the container runs and, for exit, the code.
func (c *fakeContainer) program() (string, int) {
	words := append(slices.Clone([]string(c.spec.Config.Entrypoint)), c.spec.Config.Cmd...)
	if i := slices.Index(words, "exit"); i >= 0 && i+1 < len(words) {
		code, _ := strconv.Atoi(words[i+1]) // a word that is no number is 0
		return "exit", code
	}
	for _, w := range []string{"ignore", "unstarted"} {
		if slices.Contains(words, w) {
			return w, 0
		}
	}
	return "serve", 0
}

func full(ref string) string {
	named, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return ref
	}
	return reference.TagNameOnly(named).String()
}

func randomHex() string {
	raw := make([]byte, 32)
	rand.Read(raw) // never fails
	return hex.EncodeToString(raw)
}

// interrupted returns the error of a call whose context has ended. As for Engine, a timeout means that it is unavailable.
func interrupted(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", errdefs.ErrUnavailable, ctx.Err())
	}
	return ctx.Err()
}
