// Command shoal is a container cluster that speaks Docker: daemon and command
// line in one program.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"shoal/cli"
	_ "shoal/internal/firstgc"
)

// version is also that of the packages, and the first one in CHANGELOG.md. make VERSION=… overrides it.
var version = "2.0.0-dev"

func main() {
	os.Exit(run())
}

func run() int {
	if isHelper, err := runHelper(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	} else if isHelper {
		return 0
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal kills at once
	return cli.Run(ctx, cli.Config{Args: os.Args[1:], Version: version, Daemon: runDaemon})
}
