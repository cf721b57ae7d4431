package validate

import (
	"shoal/api/volumespec"
	"shoal/internal/apierr"
)

// BackupSchedule checks the schedule of the cluster's state.
func BackupSchedule(s volumespec.BackupSchedule) error {
	if err := s.Validate(); err != nil {
		return apierr.Invalid("%v", err)
	}
	return nil
}

func checkBackup(b *volumespec.BackupPolicy) error {
	if b == nil {
		return nil
	}
	if err := b.Validate(); err != nil {
		return apierr.Invalid("%v", err)
	}
	return nil
}
