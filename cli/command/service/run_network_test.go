package service

import (
	"fmt"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/publicport"
)

func TestPublishKeepsItsAddress(t *testing.T) {
	for text, want := range map[string]string{
		"127.0.0.1:5432:5432":                      "[127.0.0.1:5432->5432/tcp] 0",
		"[::1]:53:5353/udp":                        "[[::1]:53->5353/udp] 0",
		"127.0.0.1::80":                            "[127.0.0.1:*->80/tcp] 0",
		"target=80,host_ip=192.0.2.1,published=81": "[192.0.2.1:81->80/tcp] 0",
		"0.0.0.0:80:80":                            "[] 1",
		"80:80":                                    "[] 1",
		"target=80,host_ip=":                       "error",
		":80:80":                                   "[] 1",
	} {
		var v portsValue
		got := "error"
		if v.Set(text) == nil {
			got = fmt.Sprint(v.bound, len(v.Value()))
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestPublishingADatabaseNeedsAnAddress(t *testing.T) {
	spec := swarm.ServiceSpec{Name: "db", EndpointSpec: &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 3306, PublishedPort: 3306}}}}
	for _, step := range []struct{ flag, value, label, refusal string }{
		{flag: "publish-add", value: "80:80"}, // the port that is open already stays
		{flag: "publish-add", value: "15432:5432", refusal: `"0.0.0.0:15432:5432" for everybody`},
		{flag: "publish-add", value: "127.0.0.1:6379:6379"},
		{flag: "publish-add", value: "0.0.0.0:15432:5432", label: "5432"},
		{flag: "publish-add", value: "host_ip=0.0.0.0,target=3306,published=3306", label: "3306,5432"},
		{flag: "publish-rm", value: "5432", label: "3306"},
		{flag: "publish-add", value: "target=5432,mode=host", label: "3306", refusal: "shoal port-forward db 5432"},
	} {
		s := newServiceFlags(true)
		if err := s.Find(step.flag).Set(step.value); err != nil {
			t.Fatal(err)
		}
		err := s.applyEndpoint(&spec)
		isAsExpected := (err == nil) == (step.refusal == "") && strings.Contains(fmt.Sprint(err), step.refusal)
		if !isAsExpected || spec.Labels[publicport.Label] != step.label {
			t.Errorf("--%s %s: got %v and the labels %v", step.flag, step.value, err, spec.Labels)
		}
	}
}
