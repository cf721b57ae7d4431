//go:build !linux

package main

import "shoal/cli/command/cluster"

// Only the Linux build contains the daemon and its helper processes.
var runDaemon cluster.DaemonFunc //nolint:gochecknoglobals // always nil

func runHelper([]string) (isHelper bool, err error) { return false, nil }
