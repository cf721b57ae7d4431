package apierr

import (
	"strings"
)

// Reason identifies an error that a client can recognize only by its wording, because it has
// Docker's format. Its value is that wording.
type Reason string

// The reasons.
const (
	StaleVersion     Reason = "update out of sequence"
	NotInCluster     Reason = `Use "docker swarm init"`
	AlreadyInCluster Reason = `Use "docker swarm leave"`
	Locked           Reason = `use "docker swarm unlock"`
	JoinPending      Reason = `Use the "docker info" command`
	NoLeader         Reason = "The swarm does not have a leader"
	AmbiguousAddress Reason = "address to advertise"
	NoAddress        Reason = "could not find the system's IP address"
	BadCertificate   Reason = "tls: bad certificate"
	RefusedLogin     Reason = "the registry refused the login"
	StillManager     Reason = "It must be demoted to worker before removal"
)

// ReasonOf returns the reason of a daemon's error, or "". err may be nil.
func ReasonOf(err error) Reason {
	reasons := []Reason{
		StaleVersion, NotInCluster, AlreadyInCluster, Locked, JoinPending, NoLeader, AmbiguousAddress, NoAddress, BadCertificate, RefusedLogin,
		StillManager,
	}
	for _, r := range reasons {
		if err != nil && strings.Contains(err.Error(), string(r)) {
			return r
		}
	}
	return ""
}
