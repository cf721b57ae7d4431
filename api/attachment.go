package api

import (
	"net/netip"
	"time"
)

// AttachmentPath is where attachments are made, listed and, below it, removed.
const AttachmentPath = "/shoal/v1/attachments"

// AttachRequest asks for the place of a container that no service has on an
// attachable network.
type AttachRequest struct {
	Network string     `json:"Network"` // id, name or the beginning of an id
	NodeID  string     `json:"NodeID"`
	Name    string     `json:"Name"` // of the container
	Aliases []string   `json:"Aliases,omitempty"`
	Addr    netip.Addr `json:"Addr,omitzero"` // wanted; zero: any
}

// Attachment is such a place.
type Attachment struct {
	ID        string         `json:"ID"`
	NodeID    string         `json:"NodeID"`
	Name      string         `json:"Name"`
	NetworkID string         `json:"NetworkID"`
	Network   string         `json:"Network"` // name
	VNI       uint32         `json:"VNI"`
	Internal  bool           `json:"Internal"`
	Addrs     []netip.Prefix `json:"Addrs"` // with the length of their subnets
	Gateway   netip.Addr     `json:"Gateway,omitzero"`
	CreatedAt time.Time      `json:"CreatedAt"`
}
