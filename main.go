// Command shoal is a container cluster that speaks Docker: daemon and command
// line in one program.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"

	"shoal/cli"
)

// version is set by the build: -ldflags "-X main.version=…".
var version = "dev"

// buildVersion falls back to the version that the go command derives from Git, as in `go install .`.
func buildVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok && version == "dev" && strings.HasPrefix(info.Main.Version, "v") {
		return info.Main.Version
	}
	return version
}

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
	return cli.Run(ctx, cli.Config{Args: os.Args[1:], Version: buildVersion(), Daemon: runDaemon})
}
