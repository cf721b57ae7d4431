package volume

import (
	"cmp"
	"errors"

	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/load/option"
)

// noBackups is the value that removes a schedule.
const noBackups = "none"

// scheduleFlags adds the flags of a schedule, and returns a function that applies those that were given.
func scheduleFlags(f *command.Flags, prefix, usage string) func(*volumespec.BackupSchedule) {
	const maxKeep = 1000
	var (
		given               volumespec.BackupSchedule
		keep, daily, weekly int64
	)
	f.Text(&given.Schedule, prefix+"schedule", usage)
	f.Text(&given.TimeZone, prefix+"tz", "Time zone of the backup schedule").Def("UTC")
	f.Add(&command.Integer{P: &keep, Max: maxKeep}, "int", prefix+"keep", "Number of scheduled backups to keep")
	f.Add(&command.Integer{P: &daily, Max: maxKeep}, "int", prefix+"keep-daily", "Also keep the last backup of this many days")
	f.Add(&command.Integer{P: &weekly, Max: maxKeep}, "int", prefix+"keep-weekly", "Also keep the last backup of this many weeks")
	f.Func(option.Setter(&given.Verify, option.LongDuration), "duration", prefix+"verify",
		"Verify the last backup at this interval").Def("7d")
	return func(s *volumespec.BackupSchedule) {
		set(f, prefix+"schedule", &s.Schedule, given.Schedule)
		set(f, prefix+"tz", &s.TimeZone, given.TimeZone)
		set(f, prefix+"keep", &s.Keep, int(keep))
		set(f, prefix+"keep-daily", &s.KeepDaily, int(daily))
		set(f, prefix+"keep-weekly", &s.KeepWeekly, int(weekly))
		set(f, prefix+"verify", &s.Verify, given.Verify)
	}
}

// backupFlags is scheduleFlags for the policy of a claim.
func backupFlags(f *command.Flags) func(*volumespec.Claim) error {
	var to, check string
	f.Text(&to, "backup-to", `Stored repository for scheduled backups; "none" ends them, and "" restores the defaults`)
	f.Text(&check, "backup-verify-command", "Command to run with sh -c on restored data, in the service's image")
	var start bool
	f.Toggle(&start, "backup-verify-start", "Start the service on the restored data in each verification, without a network")
	applySchedule := scheduleFlags(f, "backup-", `Cron expression for backups, such as "0 3 * * *"`)
	return func(c *volumespec.Claim) error {
		hasOptions := f.Changed("backup-schedule", "backup-tz", "backup-keep", "backup-keep-daily", "backup-keep-weekly",
			"backup-verify", "backup-verify-command", "backup-verify-start")
		switch {
		case to == volumespec.NoBackups && hasOptions:
			return errors.New("--backup-to none cannot be combined with other --backup options")
		case to == volumespec.NoBackups:
			c.Backup = &volumespec.BackupPolicy{To: to}
			return nil
		case to == "" && f.Changed("backup-to"):
			c.Backup = nil
		}
		if to == "" && !hasOptions {
			return nil
		}
		if c.Backup == nil || c.Backup.IsOff() {
			c.Backup = &volumespec.BackupPolicy{}
		}
		b := c.Backup
		b.To = cmp.Or(to, b.To)
		applySchedule(&b.BackupSchedule)
		set(f, "backup-verify-command", &b.VerifyCommand, option.ShellCommand(check))
		set(f, "backup-verify-start", &b.VerifyStart, start)
		return nil
	}
}
