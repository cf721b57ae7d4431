package format

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/api/volumespec"
)

// VolumeRow is a line of `volume ls`.
type VolumeRow struct {
	Backup, Class, DeleteIn, Driver, ID, Idle, Message, Name, Node, Phase, Services, Size, Snapshot, Standby, Used string

	Verified string `json:",omitempty"` // set if backups are scheduled
}

// Volumes is the table of `volume ls`, or of `volume ls --trash`.
func Volumes(trash bool) Table {
	t := Table{
		Default: "{{.Name}}\t{{.Class}}\t{{.Node}}\t{{.Phase}}\t{{.Size}}\t{{.Used}}\t{{.Services}}\t{{.Standby}}\t{{.Message}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "NAME", "Class": "CLASS", "Driver": "DRIVER", "Node": "NODE", "Phase": "PHASE", "Size": "SIZE", "Used": "USED",
			"Services": "SERVICES", "Standby": "STANDBY", "Snapshot": "LAST SNAPSHOT", "Backup": "LAST BACKUP", "Idle": "IDLE",
			"DeleteIn": "DELETED IN", "Verified": "LAST VERIFIED", "Message": "MESSAGE",
		},
	}
	if trash { // names repeat in the trash
		t.Default, t.Quiet = "{{.ID}}\t{{.Name}}\t{{.Node}}\t{{.Used}}\t{{.DeleteIn}}\t{{.Message}}", ""
	}
	return t
}

// VolumeRows returns rows in natural order of their names.
func VolumeRows(volumes []volumespec.Volume, trunc bool, now time.Time) []VolumeRow {
	rows := make([]VolumeRow, 0, len(volumes))
	for _, v := range volumes {
		r := VolumeRow{
			ID: v.ID, Name: cmp.Or(v.Ref, v.Name), Class: v.Class, Driver: string(v.Location.Driver), Node: v.Node, Phase: string(v.Phase),
			Size: optionalBytes(v.Location.Size), Services: strings.Join(v.Services, ","), Message: v.Message,
			Snapshot: optionalAgo(v.SnapshotAt, now), Backup: optionalAgo(v.BackupAt, now), Standby: standby(v, now),
		}
		if v.Phase == volumespec.Trashed || v.Phase == volumespec.Deleting {
			r.Name, r.DeleteIn = strings.TrimSuffix(v.Name+"."+v.Replica, "."), "never"
		}
		if !v.DeleteAt.IsZero() {
			r.DeleteIn = strings.ToLower(units.HumanDuration(v.DeleteAt.Sub(now)))
		}
		if !v.IdleSince.IsZero() {
			r.Idle = strings.ToLower(units.HumanDuration(now.Sub(v.IdleSince)))
		}
		if v.Backups != nil {
			r.Backup, r.Verified = backupAge(v.Backups.Last, now), backupAge(v.Backups.Verified, now)
		}
		if v.Used != nil {
			r.Used = units.BytesSize(float64(*v.Used))
		}
		if v.Available && v.Phase == volumespec.Ready {
			r.Phase = "available"
		}
		if trunc {
			r.ID = TruncateID(r.ID)
		}
		rows = append(rows, r)
	}
	sort.SliceStable(rows, func(i, j int) bool { return NaturalLess(rows[i].Name, rows[j].Name) })
	return rows
}

// standby shows the exact age, which is how much a promotion would lose.
func standby(v volumespec.Volume, now time.Time) string {
	if v.FailoverReady && !v.Location.Driver.Local() {
		return "any node (fence, automatic)"
	}
	if v.StandbyAt.IsZero() {
		return ""
	}
	failover := ""
	if v.FailoverReady {
		failover = ", automatic"
	}
	return fmt.Sprintf("%s (%s old%s)", v.StandbyNode, max(now.Sub(v.StandbyAt), 0).Round(time.Second), failover)
}

func optionalBytes(n int64) string {
	if n == 0 {
		return ""
	}
	return units.BytesSize(float64(n))
}

func optionalAgo(t, now time.Time) string {
	if t.IsZero() {
		return ""
	}
	return Ago(t, now)
}

// ClaimRow is a line of `volume claim ls`.
type ClaimRow struct {
	Access, Class, CreatedAt, ID, Labels, Name, Per, Services, Size, Volumes string
}

// Claims is the table of `volume claim ls`.
func Claims() Table {
	return Table{
		Default: "{{.Name}}\t{{.Class}}\t{{.Size}}\t{{.Access}}\t{{.Per}}\t{{.Volumes}}\t{{.Services}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "NAME", "Class": "CLASS", "Size": "SIZE", "Access": "ACCESS", "Per": "PER", "Volumes": "VOLUMES",
			"Services": "SERVICES", "Labels": "LABELS", "CreatedAt": "CREATED",
		},
	}
}

// ClaimRows returns rows in natural order of their names.
func ClaimRows(claims []volumespec.ClaimStatus, now time.Time) []ClaimRow {
	rows := make([]ClaimRow, 0, len(claims))
	for _, c := range claims {
		rows = append(rows, ClaimRow{
			ID: c.ID, Name: c.Name, Class: c.Class, Size: optionalBytes(c.Size), Access: string(c.Access), Per: c.Per,
			Volumes: strconv.Itoa(len(c.Volumes)), Services: strings.Join(c.Services, ","), Labels: joinLabels(c.Labels), CreatedAt: Ago(c.CreatedAt, now),
		})
	}
	sort.SliceStable(rows, func(i, j int) bool { return NaturalLess(rows[i].Name, rows[j].Name) })
	return rows
}

// ClassRow is a line of `volume class ls`.
type ClassRow struct {
	Constraints           string
	Default               bool
	Driver, Name, Reclaim string
	Source                string
	Fence                 string `json:",omitempty"`
}

// Classes is the table of `volume class ls`.
func Classes() Table {
	return Table{
		Default: "{{.Name}}\t{{.Driver}}\t{{.Source}}\t{{.Reclaim}}\t{{.Default}}\t{{.Constraints}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"Name": "NAME", "Driver": "DRIVER", "Source": "SOURCE", "Reclaim": "RECLAIM", "Default": "DEFAULT", "Constraints": "CONSTRAINTS",
			"Fence": "FENCE",
		},
	}
}

// ClassRows returns rows in natural order of their names.
func ClassRows(classes []volumespec.Class) []ClassRow {
	rows := make([]ClassRow, 0, len(classes))
	for _, c := range classes {
		r := ClassRow{
			Name: c.Name, Driver: string(c.Driver), Source: cmp.Or(c.Plugin, c.Path), Default: c.Default, Fence: string(c.Fence),
			Reclaim: string(cmp.Or(c.Reclaim, volumespec.ReclaimKeep)), Constraints: strings.Join(c.Constraints, ","),
		}
		if c.Server != "" {
			r.Source = c.Server + ":" + c.Path
		}
		rows = append(rows, r)
	}
	sort.SliceStable(rows, func(i, j int) bool { return NaturalLess(rows[i].Name, rows[j].Name) })
	return rows
}

// SnapshotRow is a line of `volume snapshot ls`.
type SnapshotRow struct {
	ID, Name, Node                    string
	Scheduled                         bool
	Size, TakenAt, TakenSince, Volume string
}

// Snapshots is the table of `volume snapshot ls`.
func Snapshots() Table {
	return Table{
		Default: "{{.Volume}}\t{{.Name}}\t{{.Node}}\t{{.Size}}\t{{.TakenSince}}\t{{.Scheduled}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"ID": "ID", "Volume": "VOLUME", "Name": "NAME", "Node": "NODE", "Size": "SIZE", "TakenAt": "TAKEN AT", "TakenSince": "TAKEN", "Scheduled": "SCHEDULED",
		},
	}
}

// SnapshotRows returns rows in the given order.
func SnapshotRows(snapshots []volumespec.Snapshot, now time.Time) []SnapshotRow {
	rows := make([]SnapshotRow, 0, len(snapshots))
	for _, s := range snapshots {
		rows = append(rows, SnapshotRow{
			ID: s.ID, Volume: s.Volume, Name: s.Name, Node: s.Node, Size: units.BytesSize(float64(s.Bytes)), Scheduled: s.Scheduled,
			TakenAt: s.TakenAt.UTC().Format(time.RFC3339), TakenSince: Ago(s.TakenAt, now),
		})
	}
	return rows
}

// BackupRow is a line of `volume backups`.
type BackupRow struct {
	ID, Size, TakenAt, TakenSince, Volume string

	Status string
}

// Backups is the table of `volume backups`.
func Backups() Table {
	return Table{
		Default: "{{.ID}}\t{{.Volume}}\t{{.TakenAt}}\t{{.Size}}\t{{.Status}}",
		Headers: map[string]string{"ID": "ID", "Volume": "VOLUME", "Size": "SIZE", "TakenAt": "TAKEN AT", "TakenSince": "TAKEN", "Status": "STATUS"},
	}
}

// BackupRows returns rows in the given order.
func BackupRows(backups []volumespec.Backup, trunc bool, now time.Time) []BackupRow {
	rows := make([]BackupRow, 0, len(backups))
	for _, b := range backups {
		r := BackupRow{ID: b.ID, Volume: b.Volume, TakenAt: b.TakenAt.UTC().Format(time.RFC3339), TakenSince: Ago(b.TakenAt, now)}
		r.Size = units.BytesSize(float64(b.Bytes))
		r.Status = b.Status()
		if trunc {
			r.ID = TruncateID(r.ID)
		}
		rows = append(rows, r)
	}
	return rows
}

// OperationRow is a line of `volume operation ls`.
type OperationRow struct{ CreatedAt, Downtime, ID, Message, State, Type, Volumes string }

// Operations is the table of `volume operation ls`.
func Operations() Table {
	return Table{
		Default: "{{.ID}}\t{{.Type}}\t{{.Volumes}}\t{{.State}}\t{{.CreatedAt}}\t{{.Downtime}}\t{{.Message}}",
		Headers: map[string]string{
			"ID": "ID", "Type": "TYPE", "Volumes": "VOLUMES", "State": "STATE", "CreatedAt": "STARTED", "Downtime": "DOWNTIME", "Message": "MESSAGE",
		},
	}
}

// OperationRows returns rows with the newest first.
func OperationRows(operations []volumespec.Operation, now time.Time) []OperationRow {
	rows := make([]OperationRow, 0, len(operations))
	for _, o := range slices.Backward(operations) {
		r := OperationRow{
			ID: o.ID, Type: o.Type, Volumes: strings.Join(o.Volumes, ","), State: o.Step, CreatedAt: Ago(o.CreatedAt, now), Message: cmp.Or(o.Error, o.Result),
		}
		switch {
		case o.Done && o.Error != "":
			r.State = "failed"
		case o.Done:
			r.State = "done"
		case o.Progress.Total > 0:
			r.State += fmt.Sprintf(" (%d%%)", Percent(o.Progress))
		}
		if o.Downtime > 0 {
			r.Downtime = o.Downtime.Round(time.Millisecond).String()
		}
		rows = append(rows, r)
	}
	return rows
}

// Percent returns a number from 0 to 100. A volume can grow while it is copied.
func Percent(p volumespec.Progress) int {
	return int(min(100*float64(p.Bytes)/float64(max(p.Total, 1)), 100))
}
