package explain

import "shoal/raftstore/state"

// addFailures puts controller errors about the object, or about the tasks of a
// service, at the start of the evidence.
func (e Explainer) addFailures(v *state.View, why *finding) {
	if e.Failures == nil {
		return
	}
	var lines []string
	for _, f := range e.Failures() {
		if task := v.Task(f.Object.ID); f.Object.ID == why.ID || task != nil && task.ServiceID == why.ID {
			lines = append(lines, f.String())
		}
	}
	why.Evidence = append(lines, why.Evidence...)
}
