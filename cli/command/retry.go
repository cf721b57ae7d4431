package command

import "shoal/api/client"

// UpdateTries limits Reread: a writer that loses this often has a rival that never rests.
const UpdateTries = client.UpdateAttempts

// Reread reads, changes and writes an object again when somebody else has
// written it in between. What a command changes is a difference, so that it
// holds for the newer object too.
func Reread(try func() error) error { return client.RetryStale(try) }
