// Package option reads values as docker run's options have them. Flags and
// compose files write them in the same way, and so they mean the same.
package option

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"

	"shoal/internal/text/constraint"
)

// DeviceRef is a device of the host, or one that CDI knows by name.
type DeviceRef struct {
	container.DeviceMapping
	CDI string
}

// Device takes HOST[:CONTAINER][:PERMISSIONS], or a name of CDI.
func Device(s string) (DeviceRef, error) {
	if regexp.MustCompile(`^[A-Za-z][\w.-]*/[A-Za-z][\w-]*=[A-Za-z0-9][\w.:-]*$`).MatchString(s) {
		return DeviceRef{CDI: s}, nil
	}
	words := strings.Split(s, ":")
	d := container.DeviceMapping{PathOnHost: path.Clean(words[0]), CgroupPermissions: "rwm"}
	mode := regexp.MustCompile(`^(r?w?m?|r?m?w?|w?r?m?|w?m?r?|m?r?w?|m?w?r?)$`)
	switch {
	case len(words) == 2 && words[1] != "" && mode.MatchString(words[1]):
		d.CgroupPermissions = words[1]
	case len(words) == 2:
		d.PathInContainer = path.Clean(words[1])
	case len(words) == 3:
		d.PathInContainer, d.CgroupPermissions = words[1], words[2]
	}
	if d.PathInContainer == "" {
		d.PathInContainer = d.PathOnHost
	}
	switch {
	case len(words) > 3 || words[0] == "":
		return DeviceRef{}, fmt.Errorf("bad format for path: %s", s)
	case d.CgroupPermissions == "" || !mode.MatchString(d.CgroupPermissions):
		return DeviceRef{}, fmt.Errorf("bad mode specified: %s", d.CgroupPermissions)
	case !path.IsAbs(d.PathOnHost):
		return DeviceRef{}, fmt.Errorf("%s is not an absolute path", d.PathOnHost)
	case !path.IsAbs(d.PathInContainer):
		return DeviceRef{}, fmt.Errorf("%s is not an absolute path", d.PathInContainer)
	}
	return DeviceRef{DeviceMapping: d}, nil
}

// Exposed takes PORT[-PORT][/PROTOCOL], and gives each port as PORT/PROTOCOL.
func Exposed(s string) (ports []string, err error) {
	numbers, protocol, found := strings.Cut(s, "/")
	if !found {
		protocol = "tcp"
	}
	from, to, found := strings.Cut(numbers, "-")
	if !found {
		to = from
	}
	first, errFirst := strconv.ParseUint(from, 10, 16)
	last, errLast := strconv.ParseUint(to, 10, 16)
	if errors.Join(errFirst, errLast) != nil || first == 0 || last < first || !slices.Contains([]string{"tcp", "udp", "sctp"}, protocol) {
		return nil, errors.New("not a port or port range")
	}
	for port := first; port <= last; port++ {
		ports = append(ports, fmt.Sprintf("%d/%s", port, protocol))
	}
	return ports, nil
}

// maxProfile bounds a seccomp profile: Docker's own has 12 KiB.
const maxProfile = 1 << 20

// Security takes KEY=VALUE, and puts the content of a seccomp profile in the
// place of its file's name, as docker run does. read is given the name.
func Security(s string, read func(string) ([]byte, error)) (string, error) {
	k, v, found := strings.Cut(s, "=")
	if !found && k != "no-new-privileges" {
		k, v, found = strings.Cut(s, ":")
	}
	switch {
	case (!found || v == "") && k != "no-new-privileges":
		return "", fmt.Errorf("%q is not KEY=VALUE", s)
	case k != "seccomp" || v == "builtin" || v == "unconfined":
		return s, nil
	}
	profile, err := read(v)
	if err != nil {
		return "", fmt.Errorf("opening seccomp profile (%s) failed: %w", v, err)
	}
	if len(profile) > maxProfile {
		return "", fmt.Errorf("seccomp profile (%s) exceeds 1 MiB", v)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, profile); err != nil {
		return "", fmt.Errorf("compacting json for seccomp profile (%s) failed: %w", v, err)
	}
	return "seccomp=" + compact.String(), nil
}

// SecurityFile is Security with profiles from disk.
func SecurityFile(s string) (string, error) { return Security(s, os.ReadFile) }

// CgroupRule takes "TYPE MAJOR:MINOR MODE".
func CgroupRule(s string) (string, error) {
	if !regexp.MustCompile(`^[acb] ([0-9]+|\*):([0-9]+|\*) [rwm]{1,3}$`).MatchString(s) {
		return "", fmt.Errorf("invalid device cgroup format '%s'", s)
	}
	return s, nil
}

// Constraint takes KEY==VALUE and KEY!=VALUE with a key that can match.
func Constraint(s string) (string, error) {
	if _, err := constraint.ParseStrict(s); err != nil {
		return "", err
	}
	return s, nil
}

// Setter returns a function that parses a value into *p.
func Setter[T any](p *T, parse func(string) (T, error)) func(string) error {
	return func(text string) (err error) {
		*p, err = parse(text)
		return err
	}
}
