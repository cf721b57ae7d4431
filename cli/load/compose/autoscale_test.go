package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/cli/load/compose/writer"
)

func loadText(t *testing.T, file string) *Project {
	t.Helper()
	p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "shop", Dir: "/"})
	if err != nil {
		t.Fatalf("%s\n%v", file, err)
	}
	return p
}

func TestAutoscaleSpellings(t *testing.T) {
	const simple = "cpu=70%,min=2,max=10,down-window=30s"
	for service, want := range map[string]string{
		`x-autoscale: "` + simple + `"`:                                                                  simple,
		`deploy: {x-autoscale: {cpu: 70%, min: 2, max: 10, down_window: 30s}}`:                           simple,
		`deploy: {x-autoscale: {metrics: [{cpu: 70%}], min: 2, max: "10", down: {window: 30s}}}`:         simple,
		`x-autoscale: {max: 3}, deploy: {x-autoscale: max=3, labels: {shoal.autoscale: "min=1, max=3"}}`: "min=1,max=3",
		`x-autoscale: {max: 3, per-replica: 5, field: n, http: "http://q/", mode: off}`:                  "http=http://q/,field=n,per-replica=5,min=1,max=3,mode=off",
		`x-autoscale: {min: 0, max: 20, metrics: [{memory: 400M},
		   {prometheus: {url: "http://p", query: 'sum(a{b=~"c$$",d="e"})', per_replica: 100}}, {http: "http://q", target: 0.5}],
		   up: {window: 0s, add: 4, percent: 100, every: 15s}, down: {select: max},
		   schedule: [{days: Mon-Fri, from: 08:00, to: 18:00, tz: Europe/Berlin, min: 6}, {days: [Sat, Sun], from: "00:00", to: "24:00", max: 2}],
		   idle: {after: 300s, wake: connection}, fallback: {after: 3, replicas: 6}, webhook: {url: "http://w", secret: s}, mode: on}`: `memory=400M,` +
			`prometheus=http://p,query=sum(a{b=~"c$",d="e"}),per-replica=100,http=http://q,target=0.5,` +
			`schedule=Mon-Fri 08:00-18:00,schedule-tz=Europe/Berlin,schedule-min=6,schedule=Sat+Sun 00:00-24:00,schedule-max=2,min=0,max=20,idle=5m,` +
			`up-window=0s,up-replicas=4,up-percent=100,up-every=15s,down-select=max,fallback=6,fallback-after=3,mode=on,webhook=http://w,webhook-secret=s`,
	} {
		spec := loadText(t, "services: {web: {image: a, "+service+"}}").Spec
		written, err := writer.Marshal("shop", spec)
		if err != nil {
			t.Fatal(err)
		}
		loaded, exported := spec.Services[0].Autoscale.String(), loadText(t, string(written)).Spec.Services[0].Autoscale.String()
		if loaded != want || exported != want {
			t.Errorf("%s\nloaded   %s\nexported %s\nwant     %s", service, loaded, exported, want)
		}
	}
}

func TestIneffectiveAutoscaleIsReported(t *testing.T) {
	for service, want := range map[string]string{
		"deploy: {x-autoscaling: max=3}":   `did you mean "x-autoscale"?`,
		"labels: {shoal.autoscale: max=3}": "move it to deploy.labels",
	} {
		if got := findings(t, "services: {web: {image: a, "+service+"}}"); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: got %q", service, got)
		}
	}
}

func TestSecretOfAPolicyIsDeployed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("t"), 0o600); err != nil {
		t.Fatal(err)
	}
	spec := loadText(t, `{services: {web: {image: a, x-autoscale: "http=http://q,target=1,secret=token,max=2"}},
  secrets: {token: {file: `+file+`}}}`).Spec
	if len(spec.Secrets) != 1 || spec.Secrets[0].Name != "shop_token" {
		t.Errorf("%d secrets", len(spec.Secrets))
	}
}

// findings returns the warnings about a file, or why it is refused.
func findings(t *testing.T, file string) []string {
	t.Helper()
	p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "shop", Dir: "/"})
	if err != nil {
		return strings.Split(err.Error(), "\n")
	}
	return p.Warnings
}
