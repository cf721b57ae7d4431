//go:build docker

package install

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
)

const benchedStack = `
services:
  db: {image: web:1, volumes: ["data:/data"]}
volumes:
  data:
`

// BenchmarkRebuild compares the rebuild of one host with 2 GB to "cluster create" and a plain "restic restore" of the same backup.
func BenchmarkRebuild(b *testing.B) {
	for _, files := range []int{2000, 20000} {
		b.Run(fmt.Sprint("files=", files), func(b *testing.B) { benchmarkRebuild(b, files) })
	}
}

func benchmarkRebuild(b *testing.B, files int) {
	const bytes = 2_000_000_000
	r := rent(b, make([]server, 2), noSSHConfig)
	timed := func(s shell, script string) float64 {
		began := time.Now()
		s.succeeds(script)
		return time.Since(began).Seconds()
	}
	create := timed(r.laptop, "shoal cluster create root@h1")
	r.deploy(b, "shop", benchedStack)
	r.hosts[0].succeeds(fmt.Sprintf(`cd $(docker volume inspect --format '{{or .Options.device .Mountpoint}}' shop_data)
		head -c %d /dev/urandom | split --suffix-length 5 --bytes %d`, bytes, bytes/files))
	url := setUpBackups(b, r)
	password := strings.TrimSpace(r.laptop.succeeds("sed -n 's/^password: //p' shoal-recovery.yaml"))
	harness.Must(b, r.Host(1).PowerOff())

	restic := fmt.Sprintf("AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=key RESTIC_PASSWORD=%s restic --no-cache --repo %s ", password, url)
	const target = "$(docker info --format '{{.DockerRootDir}}')/plain"
	restore := timed(r.hosts[1], restic+"restore --tag volume=shop_data --target "+target+" latest")
	r.hosts[1].succeeds("rm -r " + target + "; sync")
	rebuild := timed(r.laptop, "shoal cluster create --from shoal-recovery.yaml root@h2")
	peak := r.hosts[1].succeeds(`awk '/^VmHWM/ { print $2 }' /proc/$(systemctl show --property MainPID --value shoal)/status`)
	kibibytes, err := strconv.ParseFloat(strings.TrimSpace(peak), 64)
	harness.Must(b, err)

	b.ReportMetric(create, "create-s")
	b.ReportMetric(restore, "restic-s")
	b.ReportMetric(rebuild, "rebuild-s")
	b.ReportMetric(rebuild/(create+restore), "ratio")
	b.ReportMetric(kibibytes/1024, "daemon-peak-MiB")
}
