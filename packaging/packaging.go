// Package packaging holds the files that are installed with shoal. The binary embeds
// the unit and the configuration file for hosts that have no package.
package packaging

import (
	_ "embed"
	"strings"
)

//go:embed shoal.service
var unit string

// Config is the default configuration file, in which every setting is commented out.
//
//go:embed daemon.yaml
var Config string

//go:embed docker-order.conf
var dockerOrder string

// DropIns returns the drop-ins for other units, by their path in a unit directory. The
// scopes of containers need their own, because with live-restore they outlast the engine.
func DropIns() map[string]string {
	return map[string]string{"docker.service.d/shoal.conf": dockerOrder, "docker-.scope.d/shoal.conf": dockerOrder}
}

// Unit returns the systemd unit for an executable, whose path must be quoted for systemd.
func Unit(executable string) string {
	return strings.Replace(unit, "/usr/bin/shoal", executable, 1)
}
