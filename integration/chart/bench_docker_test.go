//go:build docker

package chart

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/integration/harness"
)

// BenchmarkAppInstall alternates between installing a chart without hooks and deploying
// the file that it renders. It reports the medians.
func BenchmarkAppInstall(b *testing.B) {
	s := harness.FormSite(b, 3, 3)
	h, values := s.Host(1), []string{"--set", "hooks=null,replicas=3,store=false"}
	file := filepath.Join(b.TempDir(), "compose.yaml")
	harness.Must(b, os.WriteFile(file, []byte(harness.Shoal(b, h, append([]string{"app", "template", "hello", harness.HelloChart(b)}, values...)...)), 0o600))
	timed := func(args ...string) float64 {
		began := time.Now()
		harness.Shoal(b, h, append(args, "--resolve-image", "never")...)
		return time.Since(began).Seconds()
	}
	var installs, deploys []float64
	for b.Loop() {
		deploys = append(deploys, timed("stack", "deploy", "-c", file, "hello"))
		harness.Shoal(b, h, "stack", "rm", "hello")
		harness.NothingLeft(b, s, "hello")
		installs = append(installs, timed(append([]string{"app", "install", "hello", harness.HelloChart(b)}, values...)...))
		harness.Shoal(b, h, "app", "uninstall", "hello")
		harness.NothingLeft(b, s, "hello")
	}
	slices.Sort(installs)
	slices.Sort(deploys)
	b.Logf("install %.2f s, stack deploy %.2f s", installs, deploys)
	install, deploy := installs[len(installs)/2], deploys[len(deploys)/2]
	b.ReportMetric(install, "s-install")
	b.ReportMetric(deploy, "s-stack-deploy")
	b.ReportMetric(0, "ns/op")
	if install > deploy+1 {
		b.Error("install takes more than 1 s longer than stack deploy")
	}
}

// BenchmarkAppIdleManager reports the largest anonymous memory of three managers that
// hold a release of three revisions.
func BenchmarkAppIdleManager(b *testing.B) {
	const limitMiB = 25
	s := harness.FormSite(b, 3, 3)
	for _, version := range []string{"1", "2", "3"} {
		harness.Shoal(b, s.Host(1), "app", "upgrade", "--install", "hello", harness.HelloChart(b), "--resolve-image", "never", "--set", "replicas=3,version="+version)
	}
	harness.Hold(b, 20*time.Second)
	largest := 0.0
	for _, h := range s.Hosts() {
		largest = max(largest, harness.MemoryOf(b, h.Daemon()).Anonymous)
	}
	b.ReportMetric(largest, "MiB-anonymous")
	b.ReportMetric(0, "ns/op")
	if largest > limitMiB {
		b.Errorf("an idle manager has %.1f MiB of anonymous memory; the limit is %d", largest, limitMiB)
	}
}
