package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/events"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/internal/text/plain"
)

// EventsCommand returns `shoal events`.
func EventsCommand(s *command.Shell) *command.Command {
	var o events.ListOptions
	var template string
	filter, f := opts.NewFilterOpt(), &command.Flags{}
	keys := []string{"config", "container", "event", "image", "label", "network", "node", "scope", "secret", "service", "type", "volume"}
	f.Add(&command.FilterValue{FilterOpt: &filter, Keys: keys}, "filter", "filter,f", "Filter by "+strings.Join(keys, ", ")+" (format: KEY=VALUE)")
	f.Time(&o.Since, "since", "Start with past events, from a timestamp or a duration such as 10m or 1d")
	f.Time(&o.Until, "until", "Stop at a timestamp, or a duration ago")
	f.Add((*command.TemplateValue)(&template), "string", "format", `Print with TEMPLATE (Go template) or "json"`)
	return &command.Command{
		Name: "events", Operands: "[OPTIONS]", Short: "Follow the events of the cluster and its containers",
		Long:  "Runs until interrupted. With --output json or yaml, it prints one list of past events and exits; --format json streams.",
		Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			o.Filters = filter.Value()
			if s.Structured() {
				o.Since, o.Until = cmp.Or(o.Since, "1"), cmp.Or(o.Until, fmt.Sprint(time.Now().Unix()+1))
			}
			return followEvents(ctx, s, api, o, template)
		}),
	}
}

func followEvents(ctx context.Context, s *command.Shell, api *client.Client, o events.ListOptions, template string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var all []events.Message
	messages, ended := api.Events(ctx, o)
	for {
		select {
		case m := <-messages:
			if s.Structured() {
				all = append(all, m)
			}
			if err := printEvent(s.Out, template, m); err != nil {
				return err
			}
		case err := <-ended:
			switch {
			case !errors.Is(err, io.EOF):
				return err
			case o.Until == "":
				return errors.New("the daemon has ended the stream of events; continue with --since")
			}
			s.Report(all)
			return nil
		}
	}
}

// printEvent uses the layout of "docker events".
func printEvent(w io.Writer, template string, m events.Message) error {
	if template != "" {
		return format.Write(w, format.Table{}, template, false, []events.Message{m})
	}
	const layout, maxLine = "2006-01-02T15:04:05.000000000Z07:00", 4096
	line := fmt.Sprintf("%s %s %s %s", time.Unix(0, m.TimeNano).Format(layout), m.Type, m.Action, m.Actor.ID)
	var attributes []string
	for _, key := range slices.Sorted(maps.Keys(m.Actor.Attributes)) {
		attributes = append(attributes, key+"="+m.Actor.Attributes[key])
	}
	if len(attributes) > 0 {
		line += " (" + strings.Join(attributes, ", ") + ")"
	}
	_, err := fmt.Fprintln(w, plain.Line(line, maxLine))
	return err
}
