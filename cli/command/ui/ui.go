// Package ui implements `shoal ui`, which serves the dashboard on this machine.
package ui

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/command/app"
	"shoal/cli/load/compose"
	"shoal/cli/workflow/stackenv"
	"shoal/dashboard"
	"shoal/dashboard/pages"
)

// Command returns `shoal ui`.
func Command(s *command.Shell) *command.Command {
	listen := "127.0.0.1:0"
	f := &command.Flags{}
	f.Text(&listen, "listen", "Loopback address to listen on; port 0 selects a free port (format: IP:PORT)").Def(listen)
	var repository string
	f.Text(&repository, "catalog", "Offer the charts of a directory, a repository URL or an added repository")
	return &command.Command{
		Name: "ui", Operands: "[OPTIONS]", Short: "Serve the web dashboard on this machine",
		Long:  "Prints a login link and runs until interrupted. Anyone on this machine who has the link has your rights.",
		Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			addr, err := loopbackAddress(listen)
			if err != nil {
				return err
			}
			var charts pages.Catalog
			if f.Changed("catalog") {
				if charts, err = app.OpenCatalog(ctx, s, repository); err != nil {
					return fmt.Errorf("--catalog: %w", err)
				}
			}
			return serve(ctx, s, api, addr, charts)
		}),
	}
}

func loopbackAddress(listen string) (netip.AddrPort, error) {
	text := listen
	if port, ok := strings.CutPrefix(listen, "localhost:"); ok {
		text = "127.0.0.1:" + port
	}
	addr, err := netip.ParseAddrPort(text)
	if err != nil {
		return addr, command.BadFlag("listen", listen, `must be IP:PORT, for example "127.0.0.1:8080"`)
	}
	if !addr.Addr().IsLoopback() {
		return addr, command.BadFlag("listen", listen, "must be a loopback address, because the connection is not encrypted; "+
			"for other machines, use an SSH tunnel or 'shoal daemon --ui-addr'")
	}
	return addr, nil
}

func serve(ctx context.Context, s *command.Shell, api *client.Client, addr netip.AddrPort, charts pages.Catalog) error {
	l, err := net.Listen("tcp", addr.String())
	if err != nil {
		return fmt.Errorf("%w; choose another port with --listen", err)
	}
	login := dashboard.NewLinkLogin(api)
	fmt.Fprintln(s.Err, "Open this link to log in to the dashboard. Press Ctrl-C to stop.")
	fmt.Fprintln(s.Out, login.Link(l.Addr()))
	log := slog.New(slog.NewTextHandler(s.Err, &slog.HandlerOptions{Level: slog.LevelWarn}))
	config := dashboard.Config{Login: login, Composer: compose.Describer{}, Variables: stackenv.Editor{Loader: stackenv.LocalLoader{}}, Catalog: charts, Log: log}
	if err := dashboard.New(config).Serve(ctx, l); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}
