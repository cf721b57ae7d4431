package route

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/api/client"
	"shoal/api/usage"
	"shoal/cli/command"
	"shoal/cli/figures"
	"shoal/internal/text/timeutil"
)

func logs(s *command.Shell) *command.Command {
	var (
		q        usage.LogQuery
		template string
		f        = &command.Flags{}
	)
	figures.AddSince(f, &q.Since, "Show requests since a timestamp or a duration such as 1h or 3d")
	f.Func(func(text string) (err error) {
		q.Until, err = timeutil.ParseMoment(text, time.Now())
		return err
	}, "string", "until", "Show requests before a timestamp or a duration")
	f.Func(func(text string) error {
		q.Status = text
		return usage.CheckStatus(text)
	}, "string", "status", "Show only a status such as 502, or a class such as 5xx")
	f.Func(func(text string) error {
		q.ID = text
		if !usage.IsRequestID(text) {
			return usage.ErrRequestID
		}
		return nil
	}, "string", "id", "Show only the request with this X-Request-Id")
	f.AddFormat(&template)
	return &command.Command{
		Name: "logs", Operands: "[OPTIONS] [HOST]", Short: "Show failed and slow requests from all proxies",
		Long: "Shows the newest 1,000 requests of the last week that have failed, or waited a second or more for their response.\n" +
			"Tasks receive the ID in the header X-Request-Id. Exits with 1 if a proxy's node does not respond.",
		Flags: f, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			if len(args) > 0 {
				q.Host = args[0]
			}
			if err := usage.CheckRange(q.Since, q.Until, time.Now()); err != nil {
				return &command.ExitError{Code: command.CodeFlag, Err: err}
			}
			api, err := s.Connect()
			if err != nil {
				return err
			}
			return runLogs(ctx, s, api, template, q)
		},
	}
}

func runLogs(ctx context.Context, s *command.Shell, api *client.Client, template string, q usage.LogQuery) error {
	log, err := api.RequestLog(ctx, q)
	if err != nil {
		return err
	}
	s.Report(log)
	if err := figures.WriteRequests(s.Out, template, log.Requests); err != nil {
		return err
	}
	for _, note := range logNotes(log, q) {
		fmt.Fprintln(s.Err, note)
	}
	s.Warn(figures.Gaps("requests", log.Missing, log.Warnings))
	if len(log.Missing) > 0 {
		return errors.New("the list is incomplete")
	}
	return nil
}

// logNotes says why a request may not be in the list.
func logNotes(log usage.RequestLog, q usage.LogQuery) (notes []string) {
	var omitted int64
	for _, r := range log.Requests {
		omitted += r.Omitted
	}
	if omitted > 0 && q.ID == "" {
		notes = append(notes, fmt.Sprintf("%d more were left out, because proxies limit the rate of this log. 'shoal route ls --since' counts all.", omitted))
	}
	if q.ID != "" && len(log.Requests) == 0 {
		notes = append(notes, "No request with this ID was logged. Proxies log only failed and slow requests, at a limited rate.")
	}
	switch {
	case log.Truncated && len(log.Requests) > 0:
		notes = append(notes, "These are the newest. For earlier ones, add --until "+figures.Second(log.Requests[0].Time.Add(time.Second)))
	case !q.Since.IsZero() && q.Since.Before(log.KeptSince):
		notes = append(notes, "Not all proxies have requests from before "+figures.Second(log.KeptSince)+".")
	}
	return notes
}
