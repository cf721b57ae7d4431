package executor

import (
	"encoding/json"
	"strconv"
	"strings"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/tasklog"
	"shoal/worker/engine"
)

// logLabel has what a saved log must record, because the assignment is gone when the container is removed.
const logLabel = "shoal.task.log"

// logRecord is the value of logLabel.
type logRecord struct {
	Revision uint64
	IsExempt bool `json:",omitempty"`
	tasklog.Owner
}

func (o order) labelLog(s *engine.Spec) {
	spec := o.owner.Spec
	isConsole := s.Config.Tty && s.Config.OpenStdin && spec.LogOwner.RunOfID != ""                                       // it echoes what is typed
	isExempt := declinesSaving(spec.Task.ContainerSpec.Labels)                                                           // also for its sidecars
	record, _ := json.Marshal(logRecord{Revision: spec.Revision, IsExempt: isExempt || isConsole, Owner: spec.LogOwner}) // it has come as JSON
	s.Config.Labels[logLabel] = string(record)
}

// declinesSaving takes a value that it does not understand for a refusal, which discloses nothing.
func declinesSaving(labels map[string]string) bool {
	text, isSet := labels[tasklog.KeepLabel]
	isKept, _ := strconv.ParseBool(text)
	return isSet && !isKept
}

// LogSource describes the log of a container. ok is false unless it is of a task, and can have a log.
func LogSource(c engine.Summary) (source tasklog.Source, isExempt, ok bool) {
	var record logRecord
	if json.Unmarshal([]byte(c.Labels[logLabel]), &record) != nil { // earlier versions did not set it
		record.Stack = c.Labels[stackspec.Label]
	}
	source = tasklog.Source{
		ID: c.ID, NodeID: c.Labels[swarmLabels+"node.id"], TaskID: c.Labels[TaskLabel],
		ServiceID: c.Labels[swarmLabels+"service.id"], Service: c.Labels[swarmLabels+"service.name"],
		Container: c.Labels[runspec.ContainerLabel], Revision: record.Revision, Owner: record.Owner,
	}
	slot, _, _ := strings.Cut(strings.TrimPrefix(c.Labels[swarmLabels+"task.name"], source.Service+"."), ".")
	if number, err := strconv.Atoi(slot); err == nil { // else it is the node's ID
		source.Slot = number
	}
	return source, record.IsExempt || declinesSaving(c.Labels), source.TaskID != "" && source.Container != pauseName
}
