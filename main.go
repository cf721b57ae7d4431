// Command shoal is a container cluster that speaks Docker: daemon and command
// line in one program.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"shoal/cli"
	"shoal/node"
	"shoal/worker"
)

// version is set by the build: -ldflags "-X main.version=…".
var version = "dev"

// level makes this a daemon of another feature level, for tests of mixed
// versions: -ldflags "-X main.level=3". Empty: its own.
var level = "" //nolint:gochecknoglobals // as above

func main() {
	os.Exit(run())
}

func run() int {
	if isHelper, err := worker.RunHelper(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	} else if isHelper {
		return 0
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal kills at once
	return cli.Run(ctx, cli.Config{Args: os.Args[1:], Version: version, Daemon: func(ctx context.Context, c node.Config) error {
		c.Level, _ = strconv.Atoi(level) // 0: its own
		c.Helpers = true
		return node.Run(ctx, c)
	}})
}
