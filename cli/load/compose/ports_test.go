package compose

import (
	"fmt"
	"strings"
	"testing"

	"shoal/core/publicport"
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

func TestADatabasePortNeedsAnAddress(t *testing.T) {
	for keys, test := range map[string]struct{ label, refusal string }{
		`ports: ["15432:5432"]`:                                         {refusal: `"127.0.0.1:15432:5432" for its node only, or "0.0.0.0:15432:5432"`},
		`ports: [6379]`:                                                 {refusal: `"shoal port-forward app_db 6379"`},
		`ports: [{target: 3306, mode: host}]`:                           {refusal: `"0.0.0.0::3306"`},
		`ports: ["6379-6381:6379-6381"]`:                                {refusal: `port 6379`},
		`ports: ["0.0.0.0:5432:5432", "6379"]`:                          {refusal: `port 6379`},
		`ports: ["127.0.0.1:1:5432", "2:5432"]`:                         {refusal: `port 5432`},
		`ports: ["0.0.0.0:5432:5432"]`:                                  {label: "5432"},
		`ports: ["[::]:1:6379", "0.0.0.0::3306"]`:                       {label: "3306,6379"},
		`ports: ["127.0.0.1:5432:5432"]`:                                {},
		`ports: ["203.0.113.1:5432:5432"]`:                              {},
		`ports: ["5432:80", "6379:6379/udp"]`:                           {},
		`ports: ["11200-11300:11200-11300"]`:                            {},
		`ports: [5432], deploy: {labels: {shoal.public-ports: "5432"}}`: {label: "5432"},
	} {
		file := `services: {db: {image: "web:1", ` + keys + `}}`
		p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "app", Dir: "/", EnvFiles: []string{}})
		switch {
		case test.refusal != "":
			if !strings.Contains(fmt.Sprint(err), test.refusal) {
				t.Errorf("%s: got %v, want %s", keys, err, test.refusal)
			}
		case err != nil:
			t.Errorf("%s: %v", keys, err)
		case p.Spec.Services[0].Labels[publicport.Label] != test.label || len(p.Warnings) > 0:
			t.Errorf("%s: got the labels %v and %q, want %q", keys, p.Spec.Services[0].Labels, p.Warnings, test.label)
		}
	}
}
