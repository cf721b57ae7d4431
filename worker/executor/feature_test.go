package executor

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
)

func TestNonRoot(t *testing.T) {
	for _, c := range []struct{ user, image, want, err string }{
		{"1000", "", "1000", ""},
		{"", "1000:0", "", ""},
		{":5", "1000:0", "1000:5", ""},
		{"", "", "", "it would"},
		{"00:1000", "1000", "00:1000", "it would"},
		{"", "postgres", "", "cannot be verified"},
	} {
		config := &container.Config{User: c.user}
		err := requireNonRoot(config, c.image)
		if config.User != c.want || (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%+v: user %q, error %v", c, config.User, err)
		}
	}
}

func TestFields(t *testing.T) {
	task := hooked(aTask("t1", taskstate.Running), runspec.Spec{Identity: "db"})
	task.Slot, task.Networks = 3, []assignment.TaskNetwork{
		{Ingress: true}, {Addrs: []netip.Prefix{netip.MustParsePrefix("fd00::2/64"), netip.MustParsePrefix("10.0.0.2/24")}},
	}
	e := &Executor{cfg: Config{NodeAddr: func() netip.Addr { return netip.MustParseAddr("192.0.2.1") }}}
	r := resolver{e: e, task: task, node: Node{Hostname: "h1"}}
	want := []string{"t1", "db-2", "2", "10.0.0.2", "10.0.0.2,fd00::2", "h1", "192.0.2.1"}
	for i, f := range runspec.Fields() {
		if got, err := r.field(f); got != want[i] || err != nil {
			t.Errorf("%s is %q, %v; want %q", f, got, err, want[i])
		}
	}
}
