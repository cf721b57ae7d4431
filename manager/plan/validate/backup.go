package validate

import (
	"shoal/api/volumespec"
	"shoal/internal/apierr"
)

// BackupSchedule checks the schedule of a claim or of the cluster's state.
func BackupSchedule(s volumespec.BackupSchedule) error {
	if err := s.Validate(); err != nil {
		return apierr.Invalid("%v", err)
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
