package assignment

// Encryption is how far the traffic between nodes has moved into the tunnel. A running cluster takes
// one step at a time, so that no node sends what another would not accept.
type Encryption int

// The steps, in order.
const (
	EncryptNone   Encryption = iota // only encrypted networks use the tunnel
	EncryptAccept                   // nodes accept all traffic through the tunnel, but send clear text
	EncryptSend                     // nodes send through the tunnel, but accept clear text
	EncryptAll                      // nodes refuse clear text
)

// PathsPath is where a node serves its PathReport to managers.
const PathsPath = "/rpc/paths"

// ParamRetest is a parameter of PathsPath. The node then sends its next full-size probes at once, for a later report.
const ParamRetest = "retest"

// PathReport says which peers a node does not receive packets from.
type PathReport struct {
	// Encryption is the step that is in effect on the node.
	Encryption Encryption `json:"encryption,omitempty"`
	// NoVXLAN and NoTunnel are node IDs. A path is tested only while the node sends, or prepares to send, through it.
	NoVXLAN  []string `json:"noVXLAN,omitempty"`
	NoTunnel []string `json:"noTunnel,omitempty"`
	// NoFullSize are the nodes that reply to small probes, but not to those of the containers' MTU.
	NoFullSize []string `json:"noFullSize,omitempty"`
}
