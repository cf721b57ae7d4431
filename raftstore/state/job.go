package state

import (
	"cmp"
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/core/converge"
)

// The kinds of Job and JobRun, and the feature level that introduced them.
const (
	KindJob    Kind = "job"
	KindJobRun Kind = "jobrun"
)

// Job is the progress of a job that has a policy or was run by hand. It is separate
// from the service, so that runs do not conflict with updates.
type Job struct {
	ServiceID string
	swarm.Meta
	Paused bool `json:",omitempty"`
	// Cursor is the time up to which the schedule has been handled. Schedule
	// identifies that schedule, and is empty while it is paused.
	Cursor   time.Time `json:",omitzero"`
	Schedule string    `json:",omitempty"`
	// NextNumber is the first unused run number. Job iterations below it have
	// tasks only while their JobRun exists.
	NextNumber uint64 `json:",omitempty"`
	// Last is the result of run LastNumber, the most recent that started and has finished.
	Last       jobspec.Status `json:",omitzero"`
	LastNumber uint64         `json:",omitempty"`
	// FailedRound is when all its predecessors had last run, but not all with success.
	FailedRound time.Time `json:",omitzero"`
}

// JobRun is one execution of a job. Its tasks have Number as their JobIteration.
type JobRun struct {
	ID string
	swarm.Meta
	ServiceID        string
	Number, Revision uint64
	Trigger          jobspec.Trigger
	ScheduledAt      time.Time `json:",omitzero"`
	// The options are copied from the policy, so that an update does not affect the run.
	Retries                       int           `json:",omitempty"`
	Backoff, MaxBackoff, Deadline time.Duration `json:",omitempty"`
	// AtMostOnce fails the run when a task loses its node, instead of replacing the task.
	AtMostOnce bool `json:",omitempty"`
	Status     jobspec.Status

	SharedRetries bool `json:",omitempty"`
}

// Kind implements Object.
func (*Job) Kind() Kind { return KindJob }

// Key implements Object.
func (j *Job) Key() string { return j.ServiceID }

func (j *Job) meta() *swarm.Meta { return &j.Meta }

// Kind implements Object.
func (*JobRun) Kind() Kind { return KindJobRun }

// Key implements Object.
func (r *JobRun) Key() string { return r.ID }

func (r *JobRun) meta() *swarm.Meta { return &r.Meta }

func jobKind() kindSpec[*Job] { return kindSpec[*Job]{lowDisk: allowCreate} }

func jobRunKind() kindSpec[*JobRun] {
	byNumber := func(a, b *JobRun) int { return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.ID, b.ID)) }
	return kindSpec[*JobRun]{lowDisk: allowCreate, indexes: []index[*JobRun]{
		newIndex(func(r *JobRun) (string, bool) { return r.ServiceID, true }, byNumber),
	}}
}

// Job returns the progress of a job, or nil.
func (v *View) Job(serviceID string) *Job { return tableGet(v.tables.jobs, serviceID) }

// Jobs yields the progress of all jobs that have any.
func (v *View) Jobs() iter.Seq[*Job] { return tablePrefix(v.tables.jobs, "") }

// JobRuns yields the runs of a service, oldest first.
func (v *View) JobRuns(serviceID string) iter.Seq[*JobRun] {
	return indexEqual(v.tables.jobRuns.indexes[byService], serviceID)
}

// JobRun returns the run of a service that has this number, or nil.
func (v *View) JobRun(serviceID string, number uint64) *JobRun {
	if r := first(indexFrom(v.tables.jobRuns.indexes[byService], serviceID, &JobRun{Number: number})); r != nil && r.Number == number {
		return r
	}
	return nil
}

// JobPolicy returns the setting of a job, else its label, else nil. Older versions
// accepted any label, so an invalid one is ignored, as are all below LevelJobs.
func (v *View) JobPolicy(s *Service) *jobspec.Policy {
	if s.Job != nil || !converge.IsJob(&s.Spec) {
		return s.Job
	}
	policy, _ := jobspec.OfLabels(s.Spec.Labels)
	return policy
}

// Iteration returns the current job iteration of a service.
func (s *Service) Iteration() uint64 {
	if s.JobStatus == nil {
		return 0
	}
	return s.JobStatus.JobIteration.Index
}

// SameIteration reports whether two tasks of a service can replace each other. Runs
// of a job that overlap use the same slots.
func (t *Task) SameIteration(o *Task) bool {
	return t.JobIteration == nil || o.JobIteration == nil || *t.JobIteration == *o.JobIteration
}

// IterationClaimed reports whether the current iteration of a job belongs to a run,
// or was passed over because of a schedule. Otherwise it runs as in Docker Swarm.
func (v *View) IterationClaimed(s *Service) bool {
	j := v.Job(s.ID)
	return j != nil && s.Iteration() < j.NextNumber
}

// JobResult returns the final status for those who wait for a job, or false if its
// tasks decide. A job that was not meant to run when it was deployed has succeeded.
func (v *View) JobResult(s *Service) (jobspec.Status, bool) {
	if v.JobPolicy(s).Scheduled() {
		return jobspec.Status{State: jobspec.Succeeded, Message: "the job runs on its schedule"}, true
	}
	if !v.IterationClaimed(s) {
		return jobspec.Status{}, false
	}
	if r := v.JobRun(s.ID, s.Iteration()); r != nil {
		return r.Status, !r.Status.State.Active()
	}
	if j := v.Job(s.ID); j.Last.State != "" && j.LastNumber == s.Iteration() {
		return j.Last, true
	}
	return jobspec.Status{State: jobspec.Succeeded, Message: "the job runs when it is next updated"}, true
}
