package query

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"shoal/api/jobspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	// backupStartGrace is how late a backup may start. It covers a reboot.
	backupStartGrace = 15 * time.Minute
	// backupTurnGrace replaces it for a backup that waits for the others of its node.
	backupTurnGrace = 12 * time.Hour
	// backupRunGrace is how long a backup may run beyond the next scheduled time.
	backupRunGrace = time.Hour
	// upkeepGrace is how late retention and verification may be. They wait for locks and for other operations.
	upkeepGrace = 24 * time.Hour
)

// BackupTimetable parses a schedule.
func BackupTimetable(s volumespec.BackupSchedule) (*jobspec.Timetable, error) {
	return s.Timetable()
}

// BackupSubject is a volume or the cluster's state, with its backups in one repository.
type BackupSubject struct {
	Name   string                  // NAME, NAME.REPLICA, NAME@NODE or volumespec.ClusterState
	Volume *state.PersistentVolume // nil for the cluster's state
	Policy volumespec.BackupPolicy
	Record state.BackupRecord
	// IsDefault means that no user has chosen the time, so its backups take turns with the others of its node.
	IsDefault bool
}

// VolumeBackups returns the subject of a volume, and whether it has a schedule.
func VolumeBackups(v *state.View, p *state.PersistentVolume) (BackupSubject, bool) {
	s := BackupSubject{Name: strings.TrimSuffix(p.Name+"."+p.Replica, "."), Volume: p, Record: p.Backups}
	if !p.Claimed {
		s.Name = BackupName(v.Whole(), p)
	}
	s.Policy, s.IsDefault = backupPolicyOf(v.Whole(), p)
	return s, s.Policy.Schedule != ""
}

// ClusterBackups returns the subject of the cluster's state in a repository, and whether it has a schedule.
func ClusterBackups(r *state.BackupRepository) (BackupSubject, bool) {
	s := BackupSubject{Name: volumespec.ClusterState, Policy: volumespec.BackupPolicy{To: r.Spec.Name}, Record: r.Backups}
	if r.Spec.Cluster != nil {
		s.Policy.BackupSchedule = *r.Spec.Cluster
	}
	return s, s.Policy.Schedule != ""
}

// BackupSubjects returns all that has a backup schedule. Of competing copies, it returns one.
func BackupSubjects(v *state.View) (subjects []BackupSubject) {
	for r := range v.BackupRepositories() {
		if s, ok := ClusterBackups(r); ok {
			subjects = append(subjects, s)
		}
	}
	seen := map[string]bool{}
	repositories := len(subjects)
	for p := range v.PersistentVolumes("") {
		if p.Backups.Series == "" {
			continue
		}
		if s, ok := VolumeBackups(v, p); ok && !seen[s.Name] {
			subjects = append(subjects, s)
			seen[s.Name] = true
		}
	}
	slices.SortFunc(subjects[repositories:], func(a, b BackupSubject) int { return cmp.Compare(a.Name, b.Name) })
	return subjects
}

// Next returns the first scheduled time after the given one, or the zero time.
func (s BackupSubject) Next(after time.Time) time.Time {
	timetable, err := BackupTimetable(s.Policy.BackupSchedule)
	if err != nil {
		return time.Time{}
	}
	return timetable.Next(after)
}

// Running reports whether the subject has an active operation of a type in its repository.
func (s BackupSubject) Running(v *state.View, kind string) bool {
	for op := range v.ActiveVolumeOperations() {
		if op.Type != kind || op.Repository == nil || op.Repository.Name != s.Policy.To {
			continue
		}
		if s.Volume == nil && len(op.Parts) == 0 || s.Volume != nil && op.HasVolume(s.Volume.ID) {
			return true
		}
	}
	return false
}

// OverdueAt returns when the next backup counts as missed.
func (s BackupSubject) OverdueAt(v *state.View) time.Time {
	if s.Running(v, state.OperationBackup) {
		return s.Next(s.Record.DueAt).Add(backupRunGrace)
	}
	if s.IsDefault {
		return s.Record.DueAt.Add(backupTurnGrace)
	}
	return s.Record.DueAt.Add(backupStartGrace)
}

func (s BackupSubject) recordedProblem() (volumespec.BackupProblemKind, string) {
	switch r := s.Record; {
	case r.Damaged:
		return volumespec.BackupDamaged, r.VerifyError
	case r.Error != "":
		return volumespec.BackupFailed, "its scheduled backup failed: " + r.Error
	case r.Missed:
		return volumespec.BackupOverdue, "its backup has been due since " + r.DueAt.UTC().Format(time.RFC3339)
	case r.VerifyError != "":
		return volumespec.BackupFailed, "its backup could not be verified: " + r.VerifyError
	}
	return "", ""
}

// Problem returns the subject's most serious problem, or empty strings.
func (s BackupSubject) Problem(v *state.View, now time.Time) (volumespec.BackupProblemKind, string) {
	if s.Policy.Schedule == "" || s.Record.DueAt.IsZero() {
		return s.recordedProblem()
	}
	s.Record.Missed = s.Record.Missed || now.After(s.OverdueAt(v))
	kind, message := s.recordedProblem()
	checked := s.Record.CheckedAt
	if kind == "" && !checked.IsZero() && now.Sub(checked)-upkeepGrace > cmp.Or(s.Policy.Verify, volumespec.DefaultVerify) {
		return volumespec.BackupOverdue, "no backup has been verified since " + checked.UTC().Format(time.RFC3339)
	}
	return kind, message
}

// BackupProblems lists the backups that have failed, are overdue or are damaged. Object identifies
// a problem for as long as it lasts; its kind and message may change.
func BackupProblems(v *state.View, now time.Time) (problems []volumespec.BackupProblem) {
	add := func(object, repository string, kind volumespec.BackupProblemKind, message string) {
		if kind != "" {
			problems = append(problems, volumespec.BackupProblem{Object: object, Repository: repository, Kind: kind, Message: message})
		}
	}
	for r := range v.BackupRepositories() {
		kind, message := repositoryProblem(v, r, now)
		add("repository "+r.Spec.Name, r.Spec.Name, kind, message)
	}
	for _, s := range BackupSubjects(v) {
		if s.Volume != nil && ReplacedAt(v, s.Policy.To).IsZero() { // the repository has that problem
			kind, message := s.Problem(v, now)
			add("volume "+s.Name, s.Policy.To, kind, message)
		}
	}
	return problems
}

func repositoryProblem(v *state.View, r *state.BackupRepository, now time.Time) (volumespec.BackupProblemKind, string) {
	s, _ := ClusterBackups(r)
	replacedAt := ReplacedAt(v, r.Spec.Name)
	switch kind, message := s.Problem(v, now); {
	case !replacedAt.IsZero():
		return volumespec.BackupReplaced, ReplacedText(replacedAt, r.Spec.Name)
	case v.Cluster().Rebuilding:
		return volumespec.BackupOverdue, `backups are paused until "shoal volume restore-lost" has succeeded`
	case kind != "":
		return kind, "cluster state: " + message
	case !r.Retention.DueAt.IsZero() && now.Sub(r.Retention.DueAt) > upkeepGrace:
		return volumespec.BackupFailed, "old backups have not been removed for a day: " + cmp.Or(r.Retention.Error, "it is never idle")
	}
	return "", ""
}

// Repositories returns the stored repositories as the API reports them.
func Repositories(v *state.View, now time.Time) []volumespec.RepositoryStatus {
	list, problems := []volumespec.RepositoryStatus{}, BackupProblems(v, now)
	for r := range v.BackupRepositories() {
		list = append(list, volumespec.RepositoryStatus{
			StoredRepository: r.Spec, Backups: r.Backups.BackupStatus, Claims: ClaimsBackedUpTo(v, r.Spec.Name),
			Volumes:  VolumesBackedUpTo(v, r.Spec.Name),
			Problems: slices.DeleteFunc(slices.Clone(problems), func(p volumespec.BackupProblem) bool { return p.Repository != r.Spec.Name }),
		})
	}
	return list
}

// ClaimsBackedUpTo returns the names of the claims that use a repository.
func ClaimsBackedUpTo(v *state.View, repository string) (names []string) {
	for c := range v.VolumeClaims() {
		if c.Spec.Backup != nil && !c.Spec.Backup.IsOff() && c.Spec.Backup.To == repository {
			names = append(names, c.Spec.Name)
		}
	}
	return names
}

// RepositoryUsing returns the name of a repository that uses a secret, or "". Repositories follow its newest version.
func RepositoryUsing(v *state.View, secretID string) string {
	for r := range v.Whole().BackupRepositories() {
		for _, name := range []string{r.Spec.PasswordSecret, r.Spec.CredentialsSecret} {
			if s := v.SecretByName(name); s != nil && s.ID == secretID {
				return r.Spec.Name
			}
		}
	}
	return ""
}

// AwaitsTaskUntil returns until when the first copy of a volume that is between tasks is postponed, or else zero.
func AwaitsTaskUntil(v *state.View, p *state.PersistentVolume) time.Time {
	for t := range v.TasksOfVolume(p.ID) {
		if t.Status.State == taskstate.Running {
			return time.Time{}
		}
	}
	services := binding.Services(v, p)
	wantsTask := func(s *state.Service) bool { return IsLongRunning(s) && !s.Stopped }
	isIdle := len(services) > 0 && !slices.ContainsFunc(services, wantsTask)
	// Without a slot, the volume is a clone or a restored one, and may already have its data.
	if isIdle || len(p.Slots) == 0 {
		return time.Time{}
	}
	return p.CreatedAt.Add(volumespec.MaxFirstStart)
}
