package nodeaddr

// DefaultListenAddr is what the docker CLI sends when the user has given no listen address, so the daemon takes it for no choice.
const DefaultListenAddr = "0.0.0.0:2377"

// ExplicitListenAddr spells the default address differently, so that it counts as a choice.
func ExplicitListenAddr(listen string) string {
	if listen == DefaultListenAddr {
		return ":2377"
	}
	return listen
}
