//go:build !linux

package container

import "os"

// pipeHasData assumes data, so that input is never dropped silently.
func pipeHasData(*os.File) bool { return true }
