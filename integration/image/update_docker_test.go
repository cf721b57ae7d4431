//go:build docker

package image

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/integration/harness"
	"shoal/integration/lab"
)

const followCompose = `services:
  web:
    image: %[1]s:stable
    ports: ["8080:8080"]
    secrets: [password]
    x-image-update: auto
    healthcheck: {test: [CMD, /bin/check, "http://127.0.0.1:8080/"], interval: 300ms, retries: 10}
    deploy:
      replicas: 2
      update_config: {order: start-first, monitor: 100ms}
      rollback_config: {order: start-first, monitor: 100ms}
  store:
    image: %[1]s:stable
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 100ms}, rollback_config: {monitor: 100ms}}
  cautious:
    image: %[1]s:slow
    x-image-update: notify
secrets:
  password: {x-generate: true}
volumes:
  data:
`

// followSite is a stack on three managers that follows two tags.
type followSite struct {
	*harness.RegistrySite
	admin   harness.User
	webhook *harness.Webhook
}

func TestImageUpdates(t *testing.T) {
	t.Parallel()
	site := harness.FormSite(t, 3, 3)
	s := &followSite{RegistrySite: harness.NewRegistrySite(t, site), webhook: site.StartWebhook(t)}
	s.admin = harness.User{Host: s.Host(1), Dir: t.TempDir()}
	s.webhook.Add(t, s.Host(1), "--delay", "1s")
	s.Login(t, harness.RegPassword)
	push(t, s.RegistrySite, "stable", "1")
	push(t, s.RegistrySite, "slow", "1")
	harness.Must(t, os.WriteFile(filepath.Join(s.admin.Dir, "compose.yaml"), fmt.Appendf(nil, followCompose, s.Repo), 0o600))
	s.admin.Expect(t, fmt.Sprintf("echo %s | shoal registry login -u %s %s", harness.RegPassword, harness.RegUser, s.Registry.Addr), 0)
	s.admin.Expect(t, "sed /healthcheck/d compose.yaml >unchecked.yaml; shoal deploy -c unchecked.yaml shop", 1, "unchecked.yaml:6", "nothing would detect")
	s.admin.Expect(t, "shoal deploy shop && shoal image ls", 0, "current")

	s.followWithoutLeader(t)
	s.rejectBadImage(t)
	s.keepManualRollback(t)
	s.compareIndexes(t)
}

func (s *followSite) serves(t *testing.T, version string) {
	t.Helper()
	harness.HostNamespace(s.Host(3)).Served(t, harness.At(s.Host(2).Addr, 8080), version)
}

func (s *followSite) revisions(t *testing.T) int {
	t.Helper()
	return len(strings.Fields(s.admin.Expect(t, "shoal stack history -q shop", 0)))
}

// awaitStatus has the leader check the tags until a service has a status, and the stack is in one of the phases.
func (s *followSite) awaitStatus(t *testing.T, want string, phases ...stackspec.Phase) {
	t.Helper()
	api := harness.Client(t, s.Host(1))
	harness.WaitFor(t, want, func() (string, bool) {
		tags, _ := harness.ExitCode(t, s.Host(1), "image", "ls", "--format", "{{.Service}}:{{.Status}}")
		stack, err := api.InspectStack(t.Context(), "shop")
		if err != nil {
			return err.Error(), false
		}
		return fmt.Sprint(tags, stack.Phase), strings.Contains(tags, want) && slices.Contains(phases, stack.Phase)
	})
}

func (s *followSite) awaitMessages(t *testing.T, kind notify.Kind, want ...notify.Status) {
	t.Helper()
	harness.WaitFor(t, fmt.Sprint(kind, want), func() (string, bool) {
		got, _ := messagesOf(s.webhook, kind)
		return fmt.Sprint(got), slices.Equal(got, want)
	})
}

func (s *followSite) followWithoutLeader(t *testing.T) {
	cautious, _ := pinnedImage(t, s.RegistrySite, "shop_cautious")
	endLoad := s.StartLoad(t, 20)
	push(t, s.RegistrySite, "slow", "2")
	push(t, s.RegistrySite, "stable", "2")
	s.awaitStatus(t, "shop_web:current", stackspec.Deploying, stackspec.Deployed)
	leader := s.Leader(t, s.Host(1))
	harness.Must(t, leader.Daemon().Kill9())
	harness.StartDaemon(t, leader)
	s.awaitStatus(t, "shop_store:current", stackspec.Deployed)
	harness.NoRequestFailed(t, s.Site, endLoad())
	s.serves(t, "version 2")
	if count := s.revisions(t); count != 2 {
		t.Errorf("%d revisions", count)
	}
	if now, _ := pinnedImage(t, s.RegistrySite, "shop_cautious"); now != cautious {
		t.Errorf("notify has deployed %s", now)
	}
	s.admin.Expect(t, "shoal volume snapshot ls shop_data; shoal history shop", 0, "before-", "new image under the tag")
	s.awaitMessages(t, notify.ImageAvailable, notify.Notice)
	s.awaitMessages(t, notify.ImageUpdated, notify.Notice)
}

func (s *followSite) rejectBadImage(t *testing.T) {
	crashing := lab.WebImage("local:crash", harness.WebBin(t))
	crashing.Names = append([]string{"crash"}, slices.DeleteFunc(crashing.Names, func(name string) bool { return name == "crash" })...)
	tarball, err := crashing.Tar()
	harness.Must(t, err)
	harness.Must(t, s.Host(1).LoadImage(t.Context(), tarball))
	s.DockerAs(t, "tag", crashing.Ref, s.Repo+":stable")
	s.DockerAs(t, "push", "-q", s.Repo+":stable")
	s.awaitStatus(t, "this one has failed", stackspec.RolledBack)
	s.awaitMessages(t, notify.DeployFailed, notify.Firing)
	before := s.revisions(t)
	// The bad image has a snapshot only if it has reached the store before the web service failed.
	const listSnapshots = "shoal volume snapshot ls shop_data"
	earlier := strings.Count(s.admin.Expect(t, listSnapshots, 0), "before-")

	push(t, s.RegistrySite, "stable", "3")
	s.awaitStatus(t, "shop_web:current", stackspec.Deployed)
	s.serves(t, "version 3")
	if added := s.revisions(t) - before; added != 1 {
		t.Errorf("%d new revisions", added)
	}
	if snapshots := s.admin.Expect(t, listSnapshots, 0); strings.Count(snapshots, "before-") != earlier+1 {
		t.Errorf("want the %d earlier snapshots, and one for the new image:\n%s", earlier, snapshots)
	}
}

func (s *followSite) keepManualRollback(t *testing.T) {
	s.admin.Expect(t, "shoal rollback shop && shoal image ls shop", 0, "was rolled back")
	s.serves(t, "version 2")
}
