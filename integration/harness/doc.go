// Package harness is what the integration tests share: clusters on a lab, commands, services,
// traffic, and waiting for conditions. A helper fails the test unless it returns an error.
//
// Paths are relative to the directory of a package directly below integration.
package harness
