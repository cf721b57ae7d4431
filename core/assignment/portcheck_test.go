package assignment_test

import (
	"fmt"
	"strings"
	"testing"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

func TestPortChecks(t *testing.T) {
	for routes, want := range map[string]string{
		"a.test:80 b.test:80,port_check=10m c.test:81":        "[{80 0 10m0s false} {81 0 0s false}]",
		"a.test:80 b.test:80,port_check=off c.test:81":        "[{81 0 0s false}]",
		"a.test,redirect=/b moved.test:80,port_check=on":      "[{80 8080 0s false}]",
		"a.test:80,port_check=false b.test:81,port_check=off": "[]",
	} {
		s := assignment.Service{FormerPorts: map[string]uint16{"moved.test": 8080}}
		for text := range strings.FieldsSeq(routes) {
			r, err := ingress.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			if again, err := ingress.Parse(r.String()); err != nil || again.PortCheck != r.PortCheck {
				t.Errorf("%s is exported as %s: %v", text, r, err)
			}
			s.Routes = append(s.Routes, r)
		}
		if got := fmt.Sprint(s.PortChecks()); got != want {
			t.Errorf("%s: got %s, want %s", routes, got, want)
		}
	}
	for _, value := range []string{"", "0", "-1s", "10", "never"} {
		if _, err := ingress.Parse("a.test:80,port_check=" + value); err == nil || !strings.Contains(err.Error(), "port_check") {
			t.Errorf("port_check=%s: got %v", value, err)
		}
	}
}
