package manager

import (
	"fmt"

	"shoal/manager/binding"
	"shoal/manager/query"
	"shoal/overlay/check"
	"shoal/raftstore/state"
)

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
func warnFirst(name string, problems []string, remedy string) []check.Finding {
	if len(problems) == 0 {
		return nil
	}
	f := check.Finding{Check: name, Level: check.Warn, Detail: problems[0], Remedy: remedy}
	if len(problems) > 1 {
		f.Detail += fmt.Sprintf("; and %d more", len(problems)-1)
	}
	return []check.Finding{f}
}
