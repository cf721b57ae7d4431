package state

import (
	"iter"
	"net/netip"

	"github.com/docker/docker/api/types/swarm"
)

// KindAttachment is the kind of Attachment.
const KindAttachment Kind = "attachment"

// Attachment is the place on a network of a container that no service has:
// one that `docker run` started on a node.
type Attachment struct {
	ID string
	swarm.Meta
	NetworkID string
	NodeID    string
	Name      string // of the container; other containers find it under this
	Addrs     []netip.Prefix
	Aliases   []string `json:",omitempty"`
}

// Kind implements Object.
func (*Attachment) Kind() Kind { return KindAttachment }

// Key implements Object.
func (a *Attachment) Key() string { return a.ID }

func (a *Attachment) meta() *swarm.Meta { return &a.Meta }

// Positions of the indexes in the table.
const (
	attachmentByAddr    = 0
	attachmentByNode    = 1
	attachmentByNetwork = 2
)

func attachmentKind() kindSpec[*Attachment] {
	return kindSpec[*Attachment]{
		lowDisk: allowCreate,
		indexes: []index[*Attachment]{
			newMultiIndex(func(a *Attachment, yield func(string)) { addrKeys(a.Addrs, yield) }),
			newIndex(func(a *Attachment) (string, bool) { return a.NodeID, true }, nil),
			newIndex(func(a *Attachment) (string, bool) { return a.NetworkID, true }, nil),
		},
	}
}

// Attachment returns the attachment with this id, or nil.
func (v *View) Attachment(id string) *Attachment { return tableGet(v.tables.attachments, id) }

// Attachments yields all attachments by id.
func (v *View) Attachments() iter.Seq[*Attachment] { return tablePrefix(v.tables.attachments, "") }

// AttachmentsOfNode yields the attachments on a node.
func (v *View) AttachmentsOfNode(nodeID string) iter.Seq[*Attachment] {
	return indexEqual(v.tables.attachments.indexes[attachmentByNode], nodeID)
}

// AttachmentsOfNetwork yields the attachments on a network.
func (v *View) AttachmentsOfNetwork(networkID string) iter.Seq[*Attachment] {
	return indexEqual(v.tables.attachments.indexes[attachmentByNetwork], networkID)
}
