//go:build docker

package observer

import (
	"runtime"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// benchedShop lifts the limit on logins, which the baseline would exceed.
const benchedShop = `(cd shoal; CGO_ENABLED=0 go run -trimpath ./internal/install -arch ` + runtime.GOARCH + `)
for host in h1 h2 h3; do ssh root@$host ufw allow ssh; done
shoal cluster create root@h1 root@h2 root@h3
cp .docker/shoal-login.json first-is-h1.json
cp -r shoal/examples/shop .
printf 'DOMAIN=` + shopDomain + `\nADMIN_PASSWORD=bench\n' >shop/.env
cd shop; shoal deploy shop`

const forgetLogins = `cp first-is-h1.json .docker/shoal-login.json
for socket in /tmp/shoal-logins-$(id -u)/*; do ssh -O stop -S "$socket" h1 || true; done`

// BenchmarkOverSSH compares commands on the example application with a bare login, at a round trip of 100 ms.
func BenchmarkOverSSH(b *testing.B) {
	l := lab.ForTest(b, lab.Config{Hosts: 4, NoEngines: true, PerHost: make([]lab.HostConfig, 4)})
	laptop, err := lab.NewLaptop(b.Context(), l.Host(4))
	harness.Must(b, err)
	for _, h := range l.Hosts()[:3] {
		harness.Available(b, bootServer(b.Context(), h, laptop.PublicKey, l.Host(1).Addr))
	}
	run := func(script string) float64 {
		began := time.Now()
		if out, err := laptop.Shell(b.Context(), script); err != nil {
			b.Fatalf("%s: %v\n%s", script, err, out)
		}
		return harness.Milliseconds(time.Since(began))
	}
	way := func(name, before, script string) harness.Way {
		return harness.Way{Name: name, Measure: func(string) float64 {
			run(before)
			return run(script)
		}}
	}
	run(benchedShop)
	stop, err := l.Host(4).Delay(b.Context(), 100*time.Millisecond)
	harness.Must(b, err)
	defer stop()

	figures := harness.Interleave(b, 0,
		way("ssh", forgetLogins, "ssh root@h1 true"),
		way("ls", forgetLogins, "shoal stack ls"),
		way("ls-again", "shoal stack ls", "shoal stack ls"),
		way("deploy", forgetLogins, "cd shop; shoal deploy shop | grep 'no changes'"))
	harness.Must(b, l.Host(1).Cut())
	figures["failover"] = harness.Interleave(b, 0, way("failover", forgetLogins, "shoal stack ls"))["failover"]
	figures.Report(b, 1, "ms")
	for _, name := range []string{"ls", "ls-again", "deploy"} {
		b.ReportMetric(figures.Ratio(name, "ssh"), name+"/ssh")
	}
}
