package manager

import (
	"fmt"
	"slices"
	"time"

	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/internal/pki"
	"shoal/manager/binding"
	"shoal/manager/controller"
	"shoal/manager/query"
	"shoal/overlay/check"
	"shoal/raftstore/state"
)

// Health says how the managers are, as far as this one can tell by itself: no
// leader is needed, and nobody is asked.
func (m *Manager) Health() []check.Finding {
	found := []check.Finding{m.quorum.leaderHealth(), m.quorum.quorumHealth()}
	stats := m.store.Stats()
	disk := check.Finding{Check: "disk", Level: check.OK, Detail: fmt.Sprintf("%d MiB free in %s; last log index %d", stats.FreeBytes>>20, m.cfg.Dir, stats.LastIndex)}
	switch {
	case m.store.Err() != nil:
		disk.Level, disk.Detail = check.Bad, m.store.Err().Error()
		disk.Remedy = "repair the disk, or replace this manager: run `shoal node demote NODE` on another manager and promote a worker"
	case stats.Appending > time.Second:
		disk.Level, disk.Detail = check.Bad, fmt.Sprintf("a Raft log write in %s has been blocked for %s", m.cfg.Dir, stats.Appending.Round(time.Second))
		disk.Remedy = "check the disk for heavy I/O or hardware errors"
	case m.store.DiskFull():
		disk.Level, disk.Remedy = check.Bad, "free disk space: this manager cannot store changes and does not count toward quorum"
	case stats.DiskLow:
		disk.Level, disk.Remedy = check.Warn, "free disk space: new objects are rejected while this manager is the leader"
	}
	found = append(found, disk)
	if failures, leading := m.leader.Runner.Failures(); leading {
		found = append(found, controllerHealth(failures)...)
	}
	found = append(found, volumeHealth(m.store.View())...)
	found = append(found, backupHealth(m.store.View(), time.Now())...)
	found = append(found, autoscaleHealth(m.store.View())...)
	found = append(found, routeHealth(m.store.View())...)
	found = append(found, notificationHealth(m.store.View())...)
	if cluster := m.store.View().Cluster(); cluster != nil {
		if root, err := pki.ParseCert(cluster.RootCert); err == nil && time.Until(root.NotAfter) < 180*24*time.Hour {
			found = append(found, check.Finding{Check: "root", Level: check.Warn, Detail: "the root certificate expires on " + root.NotAfter.Format(time.DateOnly), Remedy: "run `shoal ca rotate`"})
		}
	}
	return found
}

// controllerHealth is a warning at most: a failing object must not take the leader out of service.
func controllerHealth(failures []controller.Failure) []check.Finding {
	if len(failures) == 0 {
		return []check.Finding{{Check: "controllers", Level: check.OK, Detail: "running without errors"}}
	}
	const remedy = "it is retried automatically. If the error persists, update or remove the object and check this manager's log"
	return warnFirst("controllers", failures, remedy)
}

// volumeHealth returns a warning if a volume that is claimed or in use needs attention.
func volumeHealth(v *state.View) []check.Finding {
	var problems []string
	for p := range v.PersistentVolumes("") {
		if problem := query.VolumeProblem(v, p); problem != "" && (p.Claimed || len(binding.Services(v, p)) > 0) {
			problems = append(problems, "volume "+query.VolumeRef(v, p)+": "+problem)
		}
	}
	return warnFirst("volumes", problems, "run `shoal volume ls`, and `shoal why` for services that wait")
}

// warnFirst returns one warning that shows the first problem and counts the others.
func warnFirst[T any](name string, problems []T, remedy string) []check.Finding {
	if len(problems) == 0 {
		return nil
	}
	f := check.Finding{Check: name, Level: check.Warn, Detail: fmt.Sprint(problems[0]), Remedy: remedy}
	if len(problems) > 1 {
		f.Detail += fmt.Sprintf("; and %d more", len(problems)-1)
	}
	return []check.Finding{f}
}

// autoscaleHealth returns a warning if a service cannot grow, or has a failing signal.
func autoscaleHealth(v *state.View) []check.Finding {
	var problems []string
	for a := range v.Autoscalers() {
		s := v.Service(a.ServiceID)
		if s == nil || a.Shortfall == nil && a.Failure == "" {
			continue
		}
		if status, message := query.AutoscalerState(v, s, time.Now()); status == autoscale.Limited || status == autoscale.Failing {
			problems = append(problems, fmt.Sprintf("service %s is %s: %s", s.Spec.Name, status, message))
		}
	}
	return warnFirst("autoscaling", problems, "run `shoal autoscale ls`")
}

// routeHealth counts the routes that lack a task or a lasting certificate. Their names would leave a viewer's scope.
func routeHealth(v *state.View) []check.Finding {
	routes := slices.DeleteFunc(query.Routes(v, nil, time.Now()), func(r ingress.RouteStatus) bool { return len(r.Problems) == 0 })
	if len(routes) == 0 {
		return nil
	}
	detail := fmt.Sprintf("routes without a ready task, or with a missing or expiring certificate: %d", len(routes))
	return []check.Finding{{Check: "routes", Level: check.Warn, Detail: detail, Remedy: "run `shoal route ls`"}}
}
