package compose

import (
	"fmt"
	"strings"
	"testing"
)

func BenchmarkTenThousandPorts(b *testing.B) {
	var list strings.Builder
	for port := 10000; port < 20000; port++ {
		fmt.Fprintf(&list, "      - %d:%[1]d/udp\n", port)
	}
	for name, ports := range map[string]string{"range": "      - 10000-19999:10000-19999/udp\n", "list": list.String()} {
		b.Run(name, func(b *testing.B) {
			file := "services:\n  rtp:\n    image: web:1\n    ports:\n" + ports
			for b.Loop() {
				p, err := Load(b.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "app", Dir: "/", EnvFiles: []string{}})
				if err != nil || len(p.Spec.Services[0].EndpointSpec.Ports) != 10000 {
					b.Fatalf("want 10000 ports: %v", err)
				}
			}
		})
	}
}

func TestMistakeInAPortRangeIsReportedBriefly(t *testing.T) {
	const file = `services:
  a: {image: "web:1", ports: ["10000-14999:10000-14999"]}
  b: {image: "web:1", ports: ["10000-14999:10000-14999"]}
`
	_, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "app", Dir: "/", EnvFiles: []string{}})
	if n := strings.Count(fmt.Sprint(err), "/tcp"); n == 0 || n > maxPortProblems {
		t.Errorf("%d ports are reported, want 1 to %d", n, maxPortProblems)
	}
}
