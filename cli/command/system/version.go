package system

import (
	"context"
	"fmt"
	"runtime"

	"github.com/docker/docker/api/types"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// versions are the two ends.
type versions struct {
	Client clientVersion
	Server *types.Version
}

type clientVersion struct {
	Version, APIVersion, GoVersion, Os, Arch string
}

// VersionCommand returns `shoal version`.
func VersionCommand(s *command.Shell) *command.Command {
	var (
		form string
		f    = &command.Flags{}
	)
	f.Add((*command.TemplateValue)(&form), "string", "format,f", "Print with TEMPLATE (Go template) or \"json\"")
	return &command.Command{
		Name: "version", Operands: "[OPTIONS]", Short: "Show client and daemon versions", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			return runVersion(ctx, s, api, form)
		}),
	}
}

func runVersion(ctx context.Context, s *command.Shell, api *client.Client, form string) error {
	v := versions{Client: clientVersion{Version: s.Version, GoVersion: runtime.Version(), Os: runtime.GOOS, Arch: runtime.GOARCH}}
	server, serverErr := api.ServerVersion(ctx)
	if serverErr == nil {
		v.Server = &server
	}
	v.Client.APIVersion = api.ClientVersion()
	s.Report(v)
	if form != "" {
		if err := format.Write(s.Out, format.Table{}, form, false, []versions{v}); err != nil {
			return err
		}
		return serverErr
	}
	c := v.Client
	fmt.Fprintf(s.Out, "Client:\n Version:      %s\n API version:  %s\n Go version:   %s\n OS/Arch:      %s/%s\n", c.Version, c.APIVersion, c.GoVersion, c.Os, c.Arch)
	if v.Server != nil {
		fmt.Fprintf(s.Out, "\nServer:\n Version:      %s\n API version:  %s (minimum version %s)\n Go version:   %s\n OS/Arch:      %s/%s\n",
			server.Version, server.APIVersion, server.MinAPIVersion, server.GoVersion, server.Os, server.Arch)
	}
	return serverErr
}
