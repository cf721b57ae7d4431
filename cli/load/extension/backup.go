package extension

import (
	"time"

	"shoal/api/volumespec"
	"shoal/cli/load/option"
)

func backupPolicy(b *volumespec.BackupPolicy) Type {
	return mapping(
		key("to", "Name of the repository, or none; the oldest repository by default", text(&b.To)),
		key("schedule", "Cron expression, as for jobs; nightly by default", text(&b.Schedule)),
		key("tz", "Time zone of the schedule; UTC by default", text(&b.TimeZone)),
		key("keep", "Number of backups to keep", count(&b.Keep)),
		key("keep_daily", "Also keep the last backup of this many days", count(&b.KeepDaily)),
		key("keep_weekly", "Also keep the last backup of this many weeks", count(&b.KeepWeekly)),
		key("verify", "Interval of test restores; 7d by default", scalar("duration", &b.Verify, option.LongDuration, time.Duration.String)),
		key("verify_command", "Command that checks the restored data, in the service's image", command(&b.VerifyCommand)),
		key("verify_start", "Also start the service on the restored data, without a network", boolean(&b.VerifyStart)),
	)
}
