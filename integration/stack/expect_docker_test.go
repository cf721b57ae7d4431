//go:build docker

package stack

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"go.yaml.in/yaml/v4"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// expected is what x-expect of a compose file says of a service. It must name
// every service that shall be there.
type expected struct {
	Tasks   *int              // that run; one
	Hosts   int               // that they run on, if that is said
	Pending string            // why none does
	Logs    string            // of a job
	Answers []int             // published ports that lead to it on every node
	Local   []int             // published ports of the nodes that run it
	After   []string          // services that had been started when it was
	Reaches []string          // names at which a web server answers it
	Misses  []string          // names at which none does
	Env     []string          // variables that it has
	Files   map[string]string // mode, owner and content, as in "0444 0:0 text"
	Prints  map[string]string // what commands in it print
	Inspect map[string]any    // fields of `docker inspect`
	Keeps   string            // a directory that outlives an update
	Shares  map[string]string // services that see what is in there, and where
}

// expectations are those of a compose file, by service.
func expectations(t *testing.T, file string) (want map[string]expected) {
	t.Helper()
	var content struct {
		Expect yaml.Node `yaml:"x-expect"`
	}
	b, err := os.ReadFile(file)
	harness.Must(t, err)
	harness.Must(t, yaml.Unmarshal(bytes.ReplaceAll(b, []byte("$$"), []byte("$")), &content))
	harness.Must(t, content.Expect.Load(&want, yaml.WithKnownFields()))
	return want
}

// found is a container of a stack, and what its engine tells of it.
type found struct {
	host    *lab.Host
	fields  map[string]any
	started time.Time
	container.InspectResponse
}

// left is where something is left in a directory of the container.
func (c found) left(dir string) string { return fmt.Sprintf("/proc/%d/root%s/left", c.State.Pid, dir) }

// stackContainers are those of a stack by service, also those that have ended.
func stackContainers(t *testing.T, s *harness.Site, stack string) map[string][]found {
	t.Helper()
	all := map[string][]found{}
	for _, h := range s.Hosts() {
		list, err := s.Engines[h].ContainerList(t.Context(), container.ListOptions{
			All: true, Filters: filters.NewArgs(filters.Arg("label", "com.docker.stack.namespace="+stack)),
		})
		harness.Must(t, err)
		for _, c := range list {
			f := found{host: h}
			var raw []byte
			f.InspectResponse, raw, err = s.Engines[h].ContainerInspectWithRaw(t.Context(), c.ID, false)
			harness.Must(t, err)
			harness.Must(t, json.Unmarshal(raw, &f.fields))
			f.started, err = time.Parse(time.RFC3339Nano, f.State.StartedAt)
			harness.Must(t, err)
			service := strings.TrimPrefix(c.Labels["com.docker.swarm.service.name"], stack+"_")
			all[service] = append(all[service], f)
		}
	}
	return all
}

func running(all []found) []found {
	return slices.DeleteFunc(slices.Clone(all), func(c found) bool { return !c.State.Running })
}

func (e expected) check(t *testing.T, s *harness.Site, stack, service string, all map[string][]found) {
	h1, have := s.Host(1), running(all[service])
	if e.Pending != "" {
		if why := harness.Shoal(t, h1, "why", stack+"_"+service+".1"); !strings.Contains(why, e.Pending) {
			t.Errorf("%s waits:\n%s\nwant %q", service, why, e.Pending)
		}
		return
	}
	if e.Logs != "" {
		if logs := harness.Shoal(t, h1, "service", "logs", "--raw", stack+"_"+service); !strings.Contains(logs, e.Logs) {
			t.Errorf("%s logged %q, want %q", service, logs, e.Logs)
		}
		return
	}
	tasks := 1
	if e.Tasks != nil {
		tasks = *e.Tasks
	}
	hosts := map[*lab.Host]bool{}
	for _, c := range have {
		hosts[c.host] = true
	}
	if len(have) != tasks || e.Hosts != 0 && len(hosts) != e.Hosts {
		t.Errorf("%s has %d containers on %d hosts, want %d on %d", service, len(have), len(hosts), tasks, e.Hosts)
	}
	for _, port := range e.Answers {
		answers(t, s.Hosts(), port, service, have)
	}
	for _, c := range have {
		for _, port := range e.Local {
			answers(t, []*lab.Host{c.host}, port, service, have)
		}
		for _, other := range e.After { // one task is enough
			if !slices.ContainsFunc(all[other], func(o found) bool { return o.started.Before(c.started) }) {
				t.Errorf("%s was started at %v, and no container of %s before", c.Name, c.started, other)
			}
		}
		e.inside(t, c)
	}
}

// answers asks hosts for a published port; a container of the service must answer.
func answers(t *testing.T, hosts []*lab.Host, port int, service string, have []found) {
	for _, h := range hosts {
		harness.WaitFor(t, fmt.Sprintf("%s:%d to answer for %s", h.Name, port, service), func() (string, bool) {
			said, err := h.Run(t.Context(), "curl", "-sS", "-m", "10", fmt.Sprintf("http://%s:%d/", h.Addr, port))
			return fmt.Sprint(said, err), slices.ContainsFunc(have, func(c found) bool { return strings.HasPrefix(said, "hello from "+c.Config.Hostname+" ") })
		})
	}
}

// inside looks at one container, and from it.
func (e expected) inside(t *testing.T, c found) {
	for _, variable := range e.Env {
		if !slices.Contains(c.Config.Env, variable) {
			t.Errorf("%s lacks %s: %q", c.Name, variable, c.Config.Env)
		}
	}
	for field, want := range e.Inspect {
		var value any = c.fields
		for part := range strings.SplitSeq(field, ".") {
			object, _ := value.(map[string]any)
			value = object[part]
		}
		if want = asJSON(t, want); !reflect.DeepEqual(value, want) {
			t.Errorf("%s: %s is %v, want %v", c.Name, field, value, want)
		}
	}
	for file, want := range e.Files {
		path := fmt.Sprintf("/proc/%d/root%s", c.State.Pid, file)
		got, err := c.host.Run(t.Context(), "sh", "-c", `stat -c "%04a %u:%g" "$0" | tr "\n" " "; test -d "$0" || cat "$0"`, path)
		if err != nil || strings.TrimSpace(got) != strings.TrimSpace(want) {
			t.Errorf("%s: %s is %q, want %q, %v", c.Name, file, got, want, err)
		}
	}
	for line, want := range e.Prints {
		got, err := c.run(t, line)
		if err != nil || !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			t.Errorf("%s: %s: %q, want %q, %v", c.Name, line, got, want, err)
		}
	}
	for _, name := range e.Reaches {
		harness.WaitFor(t, c.Name+" to reach "+name, func() (string, bool) {
			said, err := c.run(t, "get http://"+name+":8080/")
			return fmt.Sprint(said, err), strings.HasPrefix(said, "hello from ")
		})
	}
	for _, name := range e.Misses {
		if said, err := c.run(t, "get http://"+name+":8080/"); err == nil {
			t.Errorf("%s reaches %s: %q", c.Name, name, said)
		}
	}
}

// run runs a command of the sample program in the container.
func (c found) run(t *testing.T, line string) (string, error) {
	return c.host.Docker(t.Context(), append([]string{"exec", c.ID, "/bin/web"}, strings.Fields(line)...)...)
}

// asJSON is a value of a YAML file as JSON has it.
func asJSON(t *testing.T, value any) (same any) {
	t.Helper()
	b, err := json.Marshal(value)
	harness.Must(t, err)
	harness.Must(t, json.NewDecoder(bytes.NewReader(b)).Decode(&same))
	return same
}
