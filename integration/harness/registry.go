package harness

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"shoal/integration/lab"
)

// The user of the registry, two passwords and their hashes.
const (
	RegUser          = "ann"
	RegPassword      = "correct-horse-1"
	RegHash          = "$2a$05$H5PDK1tqoV3KxsqIAfN.pOxJmt3JOMx3Gs/FSdfPMZlCSiFKWGW3S"
	RegNewPassword   = "battery-staple-2"
	RegNewHash       = "$2a$05$cfgV4wayh6D/YwSPkz1uleYd/t8c2lKV1XZkSADQk7kS8jez5pksy"
	RegWrongPassword = "wrong-guess-3"
)

// RegistrySite is a site with a registry on its first host.
type RegistrySite struct {
	*Site
	Registry *lab.Registry
	Repo     string // of the image on the registry, without a tag
	Home     string // where docker login keeps what it knows: no host's disk
	Bin      string
}

// NewRegistrySite starts a registry on the first host of a cluster.
func NewRegistrySite(t testing.TB, cluster *Site) *RegistrySite {
	t.Helper()
	s := &RegistrySite{Site: cluster, Home: t.TempDir(), Bin: ShoalBin(t)}
	reg, err := s.Host(1).StartRegistry(t.Context(), RegUser, RegHash)
	Must(t, err)
	s.Registry, s.Repo = reg, reg.Addr+"/team/web"
	return s
}

// As runs a command on the first host with what docker login has left.
func (s *RegistrySite) As(t testing.TB, stdin string, argv ...string) (string, error) {
	t.Helper()
	out, err := s.Host(1).RunInput(t.Context(), stdin, append([]string{"env", "DOCKER_CONFIG=" + s.Home}, argv...)...)
	return strings.TrimSpace(out), err
}

// DockerAs runs the docker command with the stored login.
func (s *RegistrySite) DockerAs(t testing.TB, args ...string) string {
	t.Helper()
	out, err := s.As(t, "", append([]string{"docker", "-H", "unix://" + s.Host(1).ShoalSocket()}, args...)...)
	Must(t, err)
	return out
}

// ShoalAs runs shoal with the stored login.
func (s *RegistrySite) ShoalAs(t testing.TB, args ...string) (string, error) {
	t.Helper()
	return s.As(t, "", append([]string{s.Bin, "-H", "unix://" + s.Host(1).ShoalSocket()}, args...)...)
}

// Login runs docker login.
func (s *RegistrySite) Login(t testing.TB, password string) {
	t.Helper()
	_, err := s.As(t, password, "docker", "-H", "unix://"+s.Host(1).ShoalSocket(), "login", "-u", RegUser, "--password-stdin", s.Registry.Addr)
	Must(t, err)
}

// SkipIfGone returns nil for a file that disappeared during a walk, and otherwise err.
func SkipIfGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
