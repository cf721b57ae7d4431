package state

import "time"

// DataHistory says which versions have had the data of a volume. Package safeguard has the rules.
type DataHistory struct {
	// Since is when the record was created. Earlier changes get no snapshot.
	Since time.Time
	// ChangedAt is DataChange.At of the last snapshot before a change.
	ChangedAt time.Time `json:",omitzero"`
	// Versions has the versions that have been started on the data by the name of their service, the current one last.
	Versions map[string][]string `json:",omitempty"`
	// Unserved is nil unless restoring that snapshot would lose no write.
	Unserved *UnservedVersion `json:",omitempty"`
}

// UnservedVersion is the only writer of a volume since its snapshot. No client has been able to reach it.
type UnservedVersion struct {
	Service    string
	Version    string
	Previous   string // the version that has written the snapshot's data
	Snapshot   string // the name
	LocationID string // of the volume
	HasStarted bool   `json:",omitempty"`
}

// DataChange is a deploy or an update that can convert the data of a volume.
type DataChange struct {
	// At identifies the change. The services of one deploy have the same.
	At      time.Time
	Stack   string `json:",omitempty"`
	Service string // the first that would have reached the data
	IsJob   bool   `json:",omitempty"`
	// TaskID waits for the operation. Snapshots have none.
	TaskID string `json:",omitempty"`
	// AwaitsStop means that the operation finishes the snapshot after the task's predecessor has stopped.
	AwaitsStop bool `json:",omitempty"`

	// The rest is set only on snapshots.

	// PreviousAt is At of the volume's change before this one. No change in between has converted the data.
	PreviousAt time.Time `json:",omitzero"`
	// Failed keeps the snapshot from expiring.
	Failed bool `json:",omitempty"`
	// Restored means that the snapshot has replaced the volume's data.
	Restored bool `json:",omitempty"`
}

// DataRestore is the part of a stack's rollback that replaces the data of its volumes. No task starts meanwhile.
type DataRestore struct {
	// Snapshots has the names of the snapshots by volume ID.
	Snapshots map[string]string
	// Operations are started when all tasks have stopped.
	Operations []string `json:",omitempty"`
}

// RollbackReport is what a stack's rollback has undone, and what has been observed since.
type RollbackReport struct {
	// ChangedAt is DataChange.At of the change that it undoes.
	ChangedAt time.Time `json:",omitzero"`
	// Jobs are the names of the jobs and hooks that have started in that change.
	Jobs []string `json:",omitempty"`
	// RouteFault says which route has worked before that change, and fails with the restored version.
	RouteFault string `json:",omitempty"`
	// RestoreFailed means that the rollback has left the services stopped.
	RestoreFailed bool `json:",omitempty"`
}
