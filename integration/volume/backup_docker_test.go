//go:build docker

package volume

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// TestBackupsOnAShare backs up sparse claims from two hosts to a share that goes missing.
func TestBackupsOnAShare(t *testing.T) {
	t.Parallel()
	s, share, mountPoint := harness.FormSite(t, 2, 1), t.TempDir(), t.TempDir()
	h1, h2 := s.Host(1), s.Host(2)
	sh := func(h *lab.Host, script string) string {
		t.Helper()
		out, err := h.Run(t.Context(), "sh", "-ec", script)
		harness.Must(t, err)
		return strings.TrimSpace(out)
	}
	inVolume := func(h *lab.Host, script string) string {
		t.Helper()
		docker := "docker -H unix://" + h.DockerSocket()
		return sh(h, fmt.Sprintf("cd /proc/$(%s inspect -f {{.State.Pid}} $(%[1]s ps -q -f name=on-))/root/data; %s", docker, script))
	}
	volume := func(args ...string) (string, error) {
		args = append(args, "--repo", mountPoint+"/repo", "--password-secret", "restic")
		return h1.Shoal(t.Context(), append([]string{"volume"}, args...)...)
	}
	createPassword(t, h1)
	harness.Shoal(t, h1, "volume", "class", "create", "--driver", "xfs", "limited")
	for _, h := range s.Hosts() {
		sh(h, "mount --bind "+share+" "+mountPoint)
		harness.Shoal(t, h1, "volume", "create", "--class", "limited", "--size", "320M", h.Name)
		harness.Shoal(t, h1, "service", "create", "--name", "on-"+h.Name, "--constraint", "node.hostname=="+h.Name,
			"--mount", "source="+h.Name+",target=/data", "web:1")
		inVolume(h, "truncate -s 400M sparse; echo rows >>sparse")
	}

	var group errgroup.Group
	results := make([]string, 2)
	for i, h := range s.Hosts() {
		group.Go(func() (err error) {
			results[i], err = volume("backup", h.Name)
			return err
		})
	}
	harness.Must(t, group.Wait())
	if said := fmt.Sprint(results); strings.Count(said, "initialized a new repository") != 1 {
		t.Errorf("the first backups said %s", said)
	}
	inVolume(h2, "rm sparse")
	_, err := volume("restore", h2.Name)
	harness.Must(t, err)
	if got := inVolume(h2, "stat -c '%s %b' sparse; tail -c 5 sparse"); got != "419430405 8\nrows" {
		t.Errorf("restored %q", got)
	}

	t.Run("SingleFiles", func(t *testing.T) { singleFiles(t, s, mountPoint+"/repo") })

	sh(h2, "umount "+mountPoint)
	if _, err := volume("backup", h2.Name); !strings.Contains(fmt.Sprint(err), "has had backups") || sh(h2, "ls -A "+mountPoint) != "" {
		t.Errorf("a backup without the share: %v", err)
	}
	if said, err := volume("backup", "--init", h2.Name); err != nil || !strings.Contains(said, "initialized a new repository") {
		t.Errorf("a backup with --init: %s, %v", said, err)
	}
}
