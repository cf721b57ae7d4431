package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// KindKnownBackup is the kind of KnownBackup.
const KindKnownBackup Kind = "knownbackup"

// KnownBackup is a backup that the cluster has created or checked. The repository cannot
// hold the result, because restic changes the ID of a snapshot with its tags.
type KnownBackup struct {
	swarm.Meta
	Backup volumespec.Backup
	URL    string // of the repository
}

// Kind implements Object.
func (*KnownBackup) Kind() Kind { return KindKnownBackup }

// Key implements Object.
func (b *KnownBackup) Key() string { return b.Backup.ID }

func (b *KnownBackup) meta() *swarm.Meta { return &b.Meta }

func knownBackupKind() kindSpec[*KnownBackup] {
	return kindSpec[*KnownBackup]{lowDisk: allowCreate}
}

// KnownBackup returns the record of the backup with this ID, or nil.
func (v *View) KnownBackup(id string) *KnownBackup { return tableGet(v.tables.knownBackups, id) }

// KnownBackups yields all records by ID.
func (v *View) KnownBackups() iter.Seq[*KnownBackup] { return tablePrefix(v.tables.knownBackups, "") }
