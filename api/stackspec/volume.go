package stackspec

// Volume is a claim or a plain volume that a stack defines.
type Volume struct {
	Name string
	// Kept is why a removal of the stack with its volumes leaves this one.
	Kept string `json:",omitempty"`
}
