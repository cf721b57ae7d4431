package api

// BuiltImage is an image that a kept revision uses and that is in no registry.
type BuiltImage struct {
	ID string
	// Current names the services that use it now, and Earlier those that would need it for a rollback.
	Current []string `json:",omitempty"`
	Earlier []string `json:",omitempty"`
}

// MissingImage is a built image that no reachable node has. Its revision cannot be restored.
type MissingImage struct {
	Revision uint64 // of the stack or service that was asked for
	Service  string // its name
	ID       string
}
