package validate

import (
	"time"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/query"
)

const (
	maxBackupsKept  = 1000
	minVerifyPeriod = 10 * time.Second
)

// BackupSchedule checks the schedule of a claim or of the cluster's state.
func BackupSchedule(s volumespec.BackupSchedule) error {
	_, err := query.BackupTimetable(s)
	switch most := max(s.Keep, s.KeepDaily, s.KeepWeekly); {
	case s.Schedule == "":
		return apierr.Invalid(`backup.schedule is required, such as "0 3 * * *" or @daily`)
	case err != nil:
		return apierr.Invalid("invalid backup.schedule: %v", err)
	case min(s.Keep, s.KeepDaily, s.KeepWeekly) < 0 || most > maxBackupsKept:
		return apierr.Invalid("invalid backup.keep, keep_daily or keep_weekly: use 0 to %d", maxBackupsKept)
	case most == 0:
		return apierr.Invalid("a backup schedule requires keep, keep_daily or keep_weekly")
	case s.Verify != 0 && s.Verify < minVerifyPeriod:
		return apierr.Invalid("invalid backup.verify %s: use at least %s", s.Verify, minVerifyPeriod)
	}
	return nil
}

func checkBackup(b *volumespec.BackupPolicy) error {
	switch {
	case b == nil:
		return nil
	case b.To == "":
		return apierr.Invalid(`backup.to is required: name a repository from "shoal volume repository ls"`)
	}
	return BackupSchedule(b.BackupSchedule)
}
