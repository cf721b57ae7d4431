package volumespec

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"shoal/api/jobspec"
)

const (
	maxBackupsKept  = 1000
	minVerifyPeriod = 10 * time.Second
)

// Timetable parses the schedule.
func (s BackupSchedule) Timetable() (*jobspec.Timetable, error) {
	return jobspec.NewTimetable(s.TimeZone, s.Schedule)
}

// WithDefaults fills in a cron expression and the retention, where they are unset.
func (s BackupSchedule) WithDefaults(schedule string) BackupSchedule {
	s.Schedule = cmp.Or(s.Schedule, schedule)
	if s.Keep == 0 && s.KeepDaily == 0 && s.KeepWeekly == 0 {
		s.Keep = 7
		s.KeepDaily = 7
		s.KeepWeekly = 4
	}
	return s
}

// Validate returns the first mistake in the keys that are set.
func (b BackupPolicy) Validate() error { return b.WithDefaults("@daily").Validate() }

// Validate returns the first mistake in the schedule or its retention.
func (s BackupSchedule) Validate() error {
	_, err := s.Timetable()
	switch most := max(s.Keep, s.KeepDaily, s.KeepWeekly); {
	case s.Schedule == "":
		return errors.New(`backup.schedule is required, such as "0 3 * * *" or @daily`)
	case err != nil:
		return fmt.Errorf("invalid backup.schedule: %w", err)
	case min(s.Keep, s.KeepDaily, s.KeepWeekly) < 0 || most > maxBackupsKept:
		return fmt.Errorf("invalid backup.keep, keep_daily or keep_weekly: use 0 to %d", maxBackupsKept)
	case most == 0:
		return errors.New("a backup schedule requires keep, keep_daily or keep_weekly")
	case s.Verify != 0 && s.Verify < minVerifyPeriod:
		return fmt.Errorf("invalid backup.verify %s: use at least %s", s.Verify, minVerifyPeriod)
	}
	return nil
}
