//go:build docker

package image

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
)

const loginCompose = `services:
  web:
    image: %s:login-${TAG}
    deploy:
      update_config: {monitor: 100ms}
      rollback_config: {monitor: 100ms}
      placement: {constraints: [node.role == worker]}
`

// clusterLogin deploys without credentials on the client. It starts and ends with the registry's new password.
func clusterLogin(t *testing.T, s *harness.RegistrySite) {
	admin := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.WriteFile(filepath.Join(admin.Dir, "compose.yaml"), fmt.Appendf(nil, loginCompose, s.Repo), 0o600))
	push(t, s, "login-1", "11")
	push(t, s, "login-2", "12")
	login := func(password string) string {
		return fmt.Sprintf("echo %s | shoal registry login -u %s https://%s/ ", password, harness.RegUser, s.Registry.Addr)
	}
	admin.Expect(t, login(harness.RegWrongPassword), 1, "rejected the user name or the password")
	admin.Expect(t, "shoal registry login --program absent "+s.Registry.Addr, 1, "docker-credential-absent is not installed")
	admin.Expect(t, `test -z "$(shoal registry ls -q)"`, 0)
	admin.Expect(t, login(harness.RegNewPassword)+"--stack 'team-*'", 0, "the stacks team-*")
	defer admin.Expect(t, "shoal stack rm team-a && shoal registry logout "+s.Registry.Addr, 0)
	admin.Expect(t, "TAG=1 shoal deploy --dry-run other", 0, "could not be accessed")
	admin.Expect(t, "TAG=1 shoal deploy team-a && TAG=2 shoal deploy team-a", 0)
	onOneDigest(t, s, "team-a_web", "login-2")
	buildWithStaleLogins(t, s)

	harness.Must(t, s.Registry.SetPassword(harness.RegUser, harness.RegHash))
	defer func() { harness.Must(t, s.Registry.SetPassword(harness.RegUser, harness.RegNewHash)) }()
	admin.Expect(t, "TAG=2 shoal deploy team-a", 1, "the registry refuses the login", "shoal registry login "+s.Registry.Addr)
	admin.Expect(t, "TAG=2 shoal deploy --resolve-image changed team-a && shoal registry ls", 0, "rejected the user name or the password")
	harness.WaitFor(t, "the problem", func() (string, bool) {
		out, _ := harness.ExitCode(t, s.Host(1), "problems")
		return out, strings.Contains(out, "shoal registry login --username "+harness.RegUser+" "+s.Registry.Addr)
	})

	before, err := s.Running(t, "team-a_web", s.Hosts()...)
	harness.Must(t, err)
	program := fmt.Sprintf(`#!/bin/sh
echo '{"Username": "%s", "Secret": "%s"}'`, harness.RegUser, harness.RegPassword)
	// The host has mounts of its own, so no other sees the program.
	admin.Expect(t, "mount -t tmpfs tmpfs /usr/local/sbin && cd /usr/local/sbin && echo "+harness.Quoted(program)+" >docker-credential-lab && chmod +x *", 0)
	defer admin.Expect(t, "umount /usr/local/sbin", 0)
	admin.Expect(t, "shoal registry login --program lab "+s.Registry.Addr+" && shoal registry ls", 0, "docker-credential-lab", "team-*", "accepted")
	if after, err := s.Running(t, "team-a_web", s.Hosts()...); err != nil || !slices.Equal(before, after) {
		t.Errorf("containers were %v, are %v, %v", before, after, err)
	}
	moveAndRollBack(t, s, admin)
}

// buildWithStaleLogins needs a login of the cluster for the stack team-b.
func buildWithStaleLogins(t *testing.T, s *harness.RegistrySite) {
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	user.Expect(t, fmt.Sprintf(`printf 'FROM %s:login-1\nLABEL built=here\n' >Dockerfile; `, s.Repo)+writeIdleCompose, 0)
	defer user.Expect(t, "shoal stack rm team-b", 0)
	const deploy = "echo '%s' >config.json; export DOCKER_CONFIG=$PWD; shoal deploy --pull team-b"
	stale := base64.StdEncoding.EncodeToString([]byte(harness.RegUser + ":" + harness.RegWrongPassword))
	user.Expect(t, fmt.Sprintf(deploy, fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, s.Registry.Addr, stale)), 0)
	user.Expect(t, fmt.Sprintf(deploy, `{"credsStore": "absent"}`), 0, "continuing without a login")
	token := strings.TrimSpace(user.Expect(t, "shoal token create -q --role deployer --stack team-b --grant engine team-b", 0))
	defer user.Expect(t, "shoal token rm team-b", 0)
	asDeployer := fmt.Sprintf("echo {} >config.json; DOCKER_CONFIG=$PWD SHOAL_TOKEN=%s %q -H tcp://%s deploy --pull team-b", token, s.Bin, harness.At(s.Host(1).Addr, 2377))
	user.Expect(t, asDeployer, 0, "on node "+s.Host(1).Name)
}

// moveAndRollBack has a node without the images pull both with the newest password.
func moveAndRollBack(t *testing.T, s *harness.RegistrySite, admin harness.User) {
	from := s.ByName(strings.TrimSpace(admin.Expect(t, "shoal service ps -f desired-state=running --format {{.Node}} team-a_web", 0)))
	to := harness.Others(s.Hosts()[1:], from)[0]
	harness.EngineDocker(t, to, "container", "prune", "-f")
	harness.EngineDocker(t, to, "image", "prune", "-af")
	admin.Expect(t, "shoal node update --availability drain "+from.Name, 0)
	defer admin.Expect(t, "shoal node update --availability active "+from.Name, 0)
	harness.AwaitOutput(t, s.Host(1), "service ps --format {{.Node}}:{{.CurrentState}} team-a_web", to.Name+":Running")
	admin.Expect(t, "shoal stack rollback team-a", 0)
	onOneDigest(t, s, "team-a_web", "login-1")
}
