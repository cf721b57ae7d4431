//go:build docker

package volume

import (
	"strings"
	"testing"

	"shoal/integration/harness"
)

const photosCompose = `services:
  web:
    image: web:1
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.hostname==h2]}}
volumes:
  data:
    x-claim: {}
`

// singleFiles gets files back on a worker, through the manager. repository is a directory that both have.
func singleFiles(t *testing.T, s *harness.Site, repository string) {
	h1, h2, dir := s.Host(1), s.Host(2), t.TempDir()
	typed := func(line string, want ...string) string {
		t.Helper()
		out, err := harness.Typed(t, h1, dir, line)
		harness.Must(t, err)
		harness.Contains(t, out, want...)
		return strings.TrimSpace(out)
	}
	inVolume := func(script string) string {
		t.Helper()
		return strings.TrimSpace(s.InRootOf(t, h2, "photos_web", "cd data; "+script))
	}
	s.Deploy(t, "photos", photosCompose)
	container := s.ContainerOf(t, h2, "photos_web")
	sum := inVolume("mkdir -p 2024/01; head -c 6M /dev/urandom >2024/01/cat; echo dog >2024/dog; chown -R 33 2024; md5sum <2024/01/cat")
	typed("shoal volume repository create share --allow-local --state-schedule none --password-secret restic --repo " + repository)
	typed("shoal volume backup photos_data && shoal volume snapshot create photos_data monday")
	inVolume("rm -r 2024; echo new >new")

	typed("shoal volume files photos_data 2024", "2024/01", "2024/dog", "33:0")
	typed("shoal volume restore photos_data --path 2024/01/cat", `restored "2024/01/cat" in photos_data (6MiB)`)
	if got := inVolume("md5sum <2024/01/cat; stat -c %u 2024; echo * 2024/*"); got != sum+"\n33\n2024 new 2024/01" {
		t.Errorf("after the restore of one file, the volume has %q", got)
	}
	typed("shoal volume restore photos_data --path /2024/01 --download here && md5sum <here/01/cat", sum)

	as := func(flags string) string { return "export SHOAL_TOKEN=" + typed("shoal token create -q "+flags) + "; " }
	const list, download = "shoal volume files photos_data --snapshot monday", "shoal volume snapshot restore photos_data monday --path / --download denied"
	const restore = "shoal volume snapshot restore photos_data monday --path 2024"
	for _, flags := range []string{"--role viewer viewer", "--role deployer --stack other --grant volume:photos_data guest"} {
		token := as(flags)
		for _, command := range []string{list, download, restore} {
			typed(token+"! "+command+" 2>&1 && test ! -e denied", "permission denied")
		}
	}
	owner := as("--role deployer --stack photos owner")
	typed(owner+"! shoal volume files photos_data --repo share 2>&1", "only an admin")
	typed(owner+list+" && "+restore, "2 files")
	if got := inVolume("cat 2024/dog"); got != "dog" || s.ContainerOf(t, h2, "photos_web") != container {
		t.Errorf("the file has %q, or the task was replaced", got)
	}
	typed("shoal audit", `started to download "2024/01" of backup`)
	typed(owner+"shoal history photos", "volume photos_data was backed up as ", "the restore of files of volume photos_data succeeded")
}
