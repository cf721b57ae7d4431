package cluster

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestUnitsStopBeforeALocalNFSServer(t *testing.T) {
	dir := t.TempDir()
	if err := writeUnit(dir, "/opt/shoal"); err != nil {
		t.Fatal(err)
	}
	packaged, err := os.ReadFile("../../../packaging/nfpm.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"shoal.service", "docker.service.d/shoal.conf", "docker-.scope.d/shoal.conf"} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil || !regexp.MustCompile(`(?m)^After=.*nfs-server\.service`).Match(content) {
			t.Errorf("%s: error %v, content:\n%s", name, err, content)
		}
		if !strings.Contains(string(packaged), "dst: /usr/lib/systemd/system/"+name) {
			t.Errorf("the packages lack %s", name)
		}
	}
}
