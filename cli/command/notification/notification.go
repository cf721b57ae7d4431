// Package notification implements `shoal notify`.
package notification

import (
	"context"
	"fmt"
	"time"

	"github.com/docker/cli/opts"

	"shoal/api/client"
	"shoal/api/notify"
	"shoal/cli/command"
	"shoal/cli/format"
)

// Command returns `shoal notify`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "notify", Short: "Manage where problems are reported",
		Commands: []*command.Command{add(s), list(s), {
			Name: "rm", Aliases: []string{"remove"}, Operands: "NAME [NAME...]", Short: "Remove destinations", Min: 1, Max: -1,
			Completes: "destination", Run: s.ForEach((*client.Client).RemoveDestination),
		}, {
			Name: "test", Operands: "NAME [NAME...]", Short: "Send a test message to destinations", Min: 1, Max: -1,
			Completes: "destination", Run: s.ForEach((*client.Client).TestDestination),
		}},
	}
}

const addHelp = `Sends a test message, and adds the destination only if that is accepted.

URL is https://HOST/PATH for a webhook, Slack, Discord or Teams. For e-mail it is smtp://[USER@]HOST[:PORT] with STARTTLS,
smtps:// with TLS, or smtp+plain:// for a local relay. Use - to read a URL that contains a token from standard input.`

type addOptions struct {
	spec             notify.Spec
	kind, secretFile string
}

func add(s *command.Shell) *command.Command {
	o, f := &addOptions{}, &command.Flags{}
	f.Choice(&o.kind, "type", "Message format", string(notify.Webhook), string(notify.Slack), string(notify.Teams), string(notify.Email)).
		Def("from the URL")
	f.Text(&o.secretFile, "secret-file", "File with the webhook's signing secret or the mail password, or - for standard input")
	f.Text(&o.spec.From, "from", "Sender of e-mail")
	f.Add(opts.NewListOptsRef(&o.spec.To, nil), "list", "to", "Recipient of e-mail")
	f.Add(&command.Span{P: &o.spec.Delay, Least: time.Second}, "duration", "delay", "Time to collect problems for one message, at most 1h").
		Def("1m")
	return &command.Command{
		Name: "add", Operands: "[OPTIONS] NAME URL", Short: "Add a webhook, a chat channel or e-mail recipients", Long: addHelp,
		Flags: f, Min: 2, Max: 2,
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			spec, err := o.newSpec(s, args[0], args[1])
			if err != nil {
				return err
			}
			err = apiClient.AddDestination(ctx, spec)
			if err != nil {
				return err
			}
			fmt.Fprintf(s.Out, "Added destination %s, which accepted a test message.\n", spec.Name)
			if spec.Secret != "" && o.secretFile == "" {
				fmt.Fprintf(s.Out, "Its signing secret is shown only once: %s\n", spec.Secret)
			}
			return nil
		}),
	}
}

func (o *addOptions) newSpec(s *command.Shell, name, address string) (spec notify.Spec, err error) {
	spec = o.spec
	spec.Name, spec.URL = name, address
	if address == "-" {
		if o.secretFile == "-" {
			return spec, command.BadFlag("secret-file", "-", "the URL is already read from standard input; use a file")
		}
		spec.URL, err = s.ReadValue("", address)
		if err != nil {
			return spec, fmt.Errorf("read the URL: %w", err)
		}
	}
	spec.Type = notify.Type(o.kind)
	spec = spec.WithDefaults()
	if o.secretFile != "" {
		spec.Secret, err = s.ReadValue("secret-file", o.secretFile)
		if err != nil {
			return spec, err
		}
	}
	return spec, spec.Validate()
}

func list(s *command.Shell) *command.Command {
	l, f := command.NewList("names")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List destinations and their delivery errors", Flags: f,
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, _ []string) error {
			all, err := apiClient.ListDestinations(ctx)
			if err != nil {
				return err
			}
			s.Report(all)
			return format.Write(s.Out, format.Destinations(), l.Format, l.Quiet, format.DestinationRows(all))
		}),
	}
}
