package encryption

import (
	"testing"

	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestMayStep(t *testing.T) {
	const none, accept, send = assignment.EncryptNone, assignment.EncryptAccept, assignment.EncryptSend
	for name, c := range map[string]struct {
		transport state.Transport
		n2        *assignment.PathReport // n1 has the step in effect, and n3 is down
		want      bool
	}{
		"first step":             {state.Transport{Encrypt: true, Step: none}, nil, true},
		"all accept":             {state.Transport{Encrypt: true, Step: accept}, &assignment.PathReport{Encryption: accept}, true},
		"one is behind":          {state.Transport{Encrypt: true, Step: accept}, &assignment.PathReport{}, false},
		"one does not respond":   {state.Transport{Encrypt: true, Step: send}, nil, false},
		"closed tunnel port":     {state.Transport{Encrypt: true, Step: accept}, &assignment.PathReport{Encryption: accept, NoTunnel: []string{"n1"}}, false},
		"no tunnel to down node": {state.Transport{Encrypt: true, Step: accept}, &assignment.PathReport{Encryption: accept, NoTunnel: []string{"n3"}}, true},
		"closed VXLAN port":      {state.Transport{Encrypt: true, Step: accept}, &assignment.PathReport{Encryption: accept, NoVXLAN: []string{"n1"}}, true},
		"giving up":              {state.Transport{Step: accept}, &assignment.PathReport{Encryption: accept, NoTunnel: []string{"n1"}}, true},
		"one still sends":        {state.Transport{Step: accept}, &assignment.PathReport{Encryption: send}, false},
	} {
		v := statetest.View(&state.Cluster{FeatureLevel: state.Level, Transport: c.transport},
			statetest.Node("n1"), statetest.Node("n2"), statetest.Node("n3", statetest.Down))
		reports := map[string]assignment.PathReport{"n1": {Encryption: c.transport.Step}}
		if c.n2 != nil {
			reports["n2"] = *c.n2
		}
		if got := mayStep(v, reports); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
