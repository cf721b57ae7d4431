package stackspec

import (
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/docker/go-units"
	"golang.org/x/crypto/bcrypt"
)

// CloneLabel is on the services and containers of a clone, with the name of its source. Managers set it.
const CloneLabel = "shoal.clone"

// ProfileLabel marks a job in a deploy that is stored with the stack, and runs only in its clones.
const ProfileLabel = "shoal.profile"

// The values of ProfileLabel, which are also the names of the profiles in a compose file.
const (
	ProfileClone     = "clone"     // it runs on the copied data, before any route opens
	ProfileRehearsal = "rehearsal" // it tests the new version
)

// CloneRequest is the body of POST /shoal/v1/stacks/{name}/clone: make the stack a copy of Source, with fresh data.
type CloneRequest struct {
	Source string
	// Backup is the ID of a backup of one of its volumes, or a prefix. Unset, the live volumes are copied.
	Backup string `json:",omitempty"`
	// Hosts get routes, and Login is the line USER:BCRYPT-HASH that admits their visitors. Unset, the clone keeps those that it has.
	Hosts []CloneHost `json:",omitempty"`
	Login string      `json:",omitempty"`
	// Deploy is that of Source with the clone's own variables. It is required if the clone has any.
	Deploy *Deploy `json:",omitempty"`
	// SkipsJobs leaves out those of ProfileClone. The clone then gets no route, and cannot be opened.
	SkipsJobs bool `json:",omitempty"`
	// Plan asks what would be done, and does nothing.
	Plan bool `json:",omitempty"`
}

// CloneLogin admits the visitors of a clone's routes. The cluster stores only a hash of the password.
type CloneLogin struct{ User, Password string }

// AddHosts adds hosts, each written as HOST or SOURCE-HOST=HOST, and returns their new login. It returns nil for none.
func (r *CloneRequest) AddHosts(hosts []string) (*CloneLogin, error) {
	if len(hosts) == 0 {
		return nil, nil
	}
	for _, text := range hosts {
		host := CloneHost{To: text}
		if from, to, isPair := strings.Cut(text, "="); isPair {
			host = CloneHost{From: from, To: to}
		}
		r.Hosts = append(r.Hosts, host)
	}
	login := &CloneLogin{User: "clone", Password: rand.Text()}
	hash, err := bcrypt.GenerateFromPassword([]byte(login.Password), bcrypt.MinCost) // a random password needs no stretching
	r.Login = login.User + ":" + string(hash)
	return login, err
}

// CloneHost gives a clone the routes that its source has for one host.
type CloneHost struct {
	// From may be empty in a request, for the source's main host.
	From string `json:",omitempty"`
	To   string
}

// ClonePhase is how far the creation of a clone has come.
type ClonePhase string

// The phases, in their order.
const (
	CloneClearing  ClonePhase = "clearing" // its earlier services are stopping
	CloneCopying   ClonePhase = "copying"
	ClonePreparing ClonePhase = "preparing" // the jobs of ProfileClone are running
	CloneStarting  ClonePhase = "starting"
	CloneReady     ClonePhase = "ready"
	CloneFailed    ClonePhase = "failed"
)

// IsFinal reports whether the creation has ended.
func (p ClonePhase) IsFinal() bool { return p == CloneReady || p == CloneFailed }

// Clone describes a stack that is a copy of another.
type Clone struct {
	Source  string
	Phase   ClonePhase
	Message string `json:",omitempty"` // why it has failed
	// Operation is the ID of the volume operation that copies the data.
	Operation string `json:",omitempty"`
	// DataAt is the instant that the data showed when it was copied.
	DataAt  time.Time   `json:",omitzero"`
	Volumes int         `json:",omitempty"`
	Bytes   int64       `json:",omitempty"`
	Hosts   []CloneHost `json:",omitempty"`
	// Outbound means that its tasks can connect to the outside.
	Outbound bool `json:",omitempty"`
	// Temporary means that the cluster has created it for a rehearsal or a drill, and removes it.
	Temporary bool `json:",omitempty"`
	// OwnVariables were set on the clone, and outlast a refresh.
	OwnVariables []string `json:",omitempty"`
}

// OpenResult is the response of POST /shoal/v1/stacks/{name}/open, which opens the outbound network of a clone.
type OpenResult struct {
	Plan Plan
	// Variables and Secrets still have the values of the source.
	Variables []string `json:",omitempty"`
	Secrets   []string `json:",omitempty"`
}

// DescribeData returns a phrase such as "2 volumes, 3.1GiB".
func DescribeData(volumes int, bytes int64) string {
	switch size := units.BytesSize(float64(bytes)); volumes {
	case 0:
		return "no volumes"
	case 1:
		return "1 volume, " + size
	default:
		return fmt.Sprintf("%d volumes, %s", volumes, size)
	}
}
