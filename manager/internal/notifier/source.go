package notifier

import (
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/notify"
	"shoal/internal/pki"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// source returns the conditions of a view. It is pure, and runs every few seconds.
type source func(v *state.View, now time.Time) []condition

func sources() []source {
	return []source{
		nodeConditions, serviceConditions, deployConditions, certificateConditions, rootConditions,
		volumeConditions, backupConditions, failoverConditions,
	}
}

// condition is something that is wrong at the moment. kind, name and summary are required.
type condition struct {
	kind                      notify.Kind
	name, summary, cause, fix string
	// key identifies the problem; default: its kind and name.
	key string
	// why is the ID of the service or node whose explanation is added.
	why string
	// grace is how long the condition must last to become a problem.
	grace time.Duration
	// at is set for a single occurrence, such as a deploy. A later one is reported again, and one from
	// before a destination was added is not.
	at time.Time
	// notice means that no end is reported. Its source sets at, and may return it for as long as it likes.
	notice bool
	// keepOnly keeps a problem from ending, but does not start one.
	keepOnly bool
}

const (
	nodeGrace        = 30 * time.Second
	unreachableGrace = 3 * time.Minute
	// plannedGrace applies to outages that an operator has caused, such as the reboot of a drained node.
	plannedGrace      = 15 * time.Minute
	certificateMargin = 14 * 24 * time.Hour
	rootMargin        = 90 * 24 * time.Hour
)

func inMaintenance(n *state.Node) bool {
	return n != nil && n.Spec.Availability != swarm.NodeAvailabilityActive
}

func nodeConditions(v *state.View, _ time.Time) (found []condition) {
	for n := range v.Nodes() {
		// When many nodes fail at once, they stay ready and get a message.
		if n.Status.State == swarm.NodeStateReady && n.Status.Message == "" {
			continue
		}
		name := query.NodeName(v, n.ID)
		c := condition{kind: notify.NodeDown, key: "node/" + n.ID, name: name, why: n.ID}
		c.fix = `check that the host is running, then run "shoal status" on it`
		c.summary, c.grace = "node "+name+" is down", nodeGrace
		if n.Status.State != swarm.NodeStateDown {
			c.summary, c.grace = "node "+name+" is unreachable", unreachableGrace
		}
		if inMaintenance(n) {
			c.grace = plannedGrace
		}
		found = append(found, c)
	}
	return found
}

// deployConditions reads the failure history, because a rollback may remove all other traces.
func deployConditions(v *state.View, now time.Time) (found []condition) {
	for counts := range v.FailureCounts() {
		f := counts.Deploy
		c := condition{kind: notify.DeployFailed, key: "deploy/" + counts.Subject, cause: f.Message, at: f.At}
		switch {
		case f.At.IsZero():
			continue
		case f.ServiceID == "":
			c.name, c.summary, c.fix = f.Stack, "the deploy of stack "+f.Stack+" failed", "shoal service failures --logs --stack "+f.Stack
			c.notice = v.Stack(f.Stack) == nil && v.Release(f.Stack) == nil // nothing is left that could recover
			if c.notice && now.Sub(f.At) > flapWindow/2 {                   // or it would return once its end is forgotten
				continue
			}
		case v.Service(f.ServiceID) == nil:
			continue
		default:
			c.name, c.summary, c.fix = f.Service, "the update of service "+f.Service+" failed", "shoal service failures --logs "+f.Service
		}
		found = append(found, c)
	}
	return found
}

func certificateConditions(v *state.View, now time.Time) (found []condition) {
	for s := range v.ServicesRouted() {
		for _, r := range s.ActiveRoutes {
			c := condition{kind: notify.CertificateExpiring, name: r.Host, fix: "shoal route ls", grace: time.Minute}
			notAfter, margin := time.Time{}, certificateMargin
			if r.TLSSecret != "" {
				leaf, _ := query.OwnCertificate(v, r) // an invalid one has no expiry
				notAfter, c.fix = query.Deref(leaf).NotAfter, "shoal secret set "+r.TLSSecret+" FILE"
			} else if managed := v.Certificate(r.Host); managed != nil && r.Managed() {
				// A short-lived certificate is a problem only once its renewal is overdue.
				notAfter, margin, c.cause = managed.NotAfter, min(margin, managed.NotAfter.Sub(managed.RenewAt)/2), managed.Error
			}
			if !notAfter.IsZero() && notAfter.Sub(now) < margin {
				c.summary = fmt.Sprintf("the certificate for %s is valid only until %s", r.Host, notAfter.Format(time.DateOnly))
				found = append(found, c)
			}
		}
	}
	return found
}

func rootConditions(v *state.View, now time.Time) []condition {
	root, err := pki.ParseCert(query.Deref(v.Cluster()).RootCert)
	if err != nil || root.NotAfter.Sub(now) >= rootMargin {
		return nil
	}
	return []condition{{
		kind: notify.CertificateExpiring, name: "root CA", fix: "shoal ca rotate",
		summary: "the cluster's root certificate is valid only until " + root.NotAfter.Format(time.DateOnly),
	}}
}
