package api

import (
	"time"

	"shoal/api/jobspec"
)

// ImageUpdateMode says what happens when the tag of a service's image has moved in its registry.
type ImageUpdateMode string

// The modes.
const (
	ImageUpdateAuto   ImageUpdateMode = "auto"   // deploy it
	ImageUpdateNotify ImageUpdateMode = "notify" // send a notice
	ImageUpdateOff    ImageUpdateMode = "off"    // nothing, also if a service with the same image has another mode
)

// ImageUpdate has the cluster follow the tag of a stack's service, or those of its base images if it is built.
type ImageUpdate struct {
	Mode ImageUpdateMode `json:",omitempty"`
	// Schedule is a cron expression. An automatic update starts within an hour after one of its times.
	Schedule string `json:",omitempty"`
	TimeZone string `json:",omitempty"` // of Schedule; the default is UTC
	// MinAge is how long the cluster must have seen a digest under the tag.
	MinAge time.Duration `json:",omitempty"`
}

// Timetable returns the times of the schedule, or nil without one.
func (u ImageUpdate) Timetable() (*jobspec.Timetable, error) {
	if u.Schedule == "" {
		return nil, nil
	}
	return jobspec.NewTimetable(u.TimeZone, u.Schedule)
}
