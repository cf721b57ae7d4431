//go:build !linux

package stack

import "shoal/api/stackspec"

// checkAsManager checks nothing, because only the program for Linux contains the manager.
func checkAsManager(string, *stackspec.Spec) error { return nil }
