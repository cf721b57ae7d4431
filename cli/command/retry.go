package command

import "shoal/api/client"

// Reread reads, changes and writes an object again when somebody else has
// written it in between. What a command changes is a difference, so that it
// holds for the newer object too.
func Reread(try func() error) error { return client.RetryStale(try) }
