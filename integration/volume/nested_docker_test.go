//go:build docker

package volume

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/manager/task/binding"
)

const nestedStack = `
services:
  app:
    image: web:1
    volumes: ["%[1]s/data:/data", "%[1]s/data/lfs:/lfs", "%[1]s/state.db:/state.db", "/etc/apt:/apt", "/etc/passwd:/users", "/etc/pam.d/other:/rules"]
  proxy:
    image: web:1
    volumes: ["%[1]s/data/lfs:/public:ro", "%[1]s/data/page:/page:ro"]
`

// nestedDirectoriesStayTogether restores a snapshot, after which a volume has the data instead of the host's directory.
func nestedDirectoriesStayTogether(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	user := harness.User{Host: h, Dir: t.TempDir()}
	volume := binding.DirectoryName(user.Dir + "/data")
	writeTo(t, user.Dir, "compose.yaml", fmt.Sprintf(nestedStack, user.Dir))
	user.Expect(t, "mkdir -p data/lfs; echo saved | tee data/page data/lfs/object state.db; shoal deploy --quiet nested", 0)
	harness.AwaitOutput(t, h, "volume ls", volume)
	harness.AwaitOutput(t, h, "problems", "stack nested has data without a backup", "/etc/apt", "/etc/pam.d/other", user.Dir+"/state.db")
	if problems := harness.Shoal(t, h, "problems"); strings.Contains(problems, "lfs") || strings.Contains(problems, "passwd") {
		t.Errorf("a nested directory or a file of the host counts as separate data:\n%s", problems)
	}

	user.Expect(t, "shoal volume snapshot create "+volume+" before; echo later | tee data/page data/lfs/object", 0)
	user.Expect(t, "shoal volume snapshot restore "+volume+" before", 0)
	s.Converged(t, h, "nested_proxy", 1)
	s.InRootOf(t, h, "nested_app", "echo inner >lfs/new; echo outer >>data/lfs/new")
	harness.Contains(t, s.InRootOf(t, h, "nested_proxy", "echo $(cat page public/object public/new)"), "saved saved inner outer")
	user.Expect(t, "shoal stack rm nested", 0)
}
