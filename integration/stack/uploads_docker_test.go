//go:build docker

package stack

import (
	"testing"

	"shoal/integration/harness"
)

// uploads scales a service with a plain volume, and reads an earlier file from every replica.
func uploads(t *testing.T, s *harness.Site) {
	const file = `
services:
  web:
    image: web:1
    volumes: ["files:/data"]
    deploy: {update_config: {monitor: 1s}}
volumes:
  files:
`
	p := project{t, s.Host(1), "uploads"}
	typed := func(line string) string {
		t.Helper()
		out, err := harness.Typed(t, p.host, p.path(""), line)
		harness.Must(t, err)
		return out
	}
	p.write("compose.yaml", file)
	p.write("photo", "a photo")
	typed("shoal deploy uploads && shoal cp photo uploads_web:/data/photo")
	harness.Contains(t, typed("shoal exec uploads_web cat /dev/stdin <photo"), "a photo")
	typed("shoal service scale uploads_web=3")
	typed("truncate -s 20M unread && for i in 1 2 3; do shoal exec uploads_web.$i cat /dev/null <unread || exit; done")
	for _, replica := range []string{"1", "2", "3"} {
		harness.Contains(t, typed("shoal exec uploads_web."+replica+" cat /data/photo"), "a photo")
	}
	typed("shoal stack rm uploads")
	harness.NothingLeft(t, s, p.name)
}
