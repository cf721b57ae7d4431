package main

import (
	"context"
	"strconv"

	"shoal/cli/workflow/migrate"
	"shoal/cli/workflow/stackenv"
	"shoal/node"
	"shoal/node/tasksocket"
	"shoal/worker"
)

// level makes this a daemon of another feature level, for tests of mixed
// versions: -ldflags "-X main.level=3". Empty: its own.
var level = "" //nolint:gochecknoglobals // set by the build

func runHelper(args []string) (isHelper bool, err error) {
	if isHelper, err := migrate.RunHelper(args); isHelper {
		return true, err
	}
	if isHelper, err := tasksocket.RunHelper(args); isHelper {
		return true, err
	}
	if isHelper, err := stackenv.RunHelper(args); isHelper {
		return true, err
	}
	return worker.RunHelper(args)
}

func runDaemon(ctx context.Context, c node.Config) error {
	c.Level, _ = strconv.Atoi(level) // 0: its own
	c.Helpers, c.SocketHelper, c.Daemon = true, true, true
	return node.Run(ctx, c)
}
