package pages

import (
	"context"

	"shoal/api/notify"
)

func notificationsPage(ctx context.Context, r request) (page, error) {
	destinations, err := r.Client.ListDestinations(ctx)
	rows := withActions(destinations, func(d notify.Destination) []action {
		return []action{{
			ID: "test-" + d.Name, Label: "Test", Title: "Send a test message to " + d.Name + "?",
			URL: objectPath("notifications", d.Name, "test"), Command: command("notify", "test", d.Name), Allowed: true,
		}, {
			ID: "remove-" + d.Name, Label: "Remove", Title: "Remove " + d.Name + "?", Text: "It is no longer notified of problems.",
			URL: objectPath("notifications", d.Name, "remove"), Command: command("notify", "rm", d.Name), Confirm: d.Name, Allowed: true,
		}}
	})
	add := action{
		ID: "create", Label: "Add destination", Title: "Add a destination", Text: "It is added only if it accepts a test message.",
		URL: "/notifications", Command: command("notify", "add") + " ", Allowed: true,
		Fields: []field{
			{Name: "name", Label: "Name", Type: "text"},
			{Name: "url", Label: "URL", Type: "text", Secret: true, Flag: "-", Hint: "A webhook, also of Slack, Discord or Teams, or smtp://USER@HOST:PORT for e-mail."},
			{Name: "from", Label: "Sender of e-mail", Type: "text", Flag: "--from ", Optional: true},
			{Name: "to", Label: "Recipients of e-mail", Type: "textarea", Flag: "--to ", Optional: true, Hint: "One on each line."},
			{Name: "secret", Label: "Mail password or signing secret", Type: "password", Secret: true, Flag: "--secret-file FILE", Optional: true},
		},
	}
	data := newList(r, rows, func(d row[notify.Destination]) []string { return []string{d.Item.Name, d.Item.Server} })
	return page{Title: "Notifications", Template: "notifications", Data: data, Actions: []action{add}}, err
}

func addDestination(ctx context.Context, r request) (outcome, error) {
	given := notify.Spec{Name: r.text("name"), URL: r.text("url"), From: r.text("from"), To: r.lines("to"), Secret: r.text("secret")}
	spec := given.WithDefaults()
	done := outcome{Message: "Added " + spec.Name + ", which accepted a test message."}
	if spec.Secret != given.Secret {
		done.Message += " Its signing secret is shown only once:"
		done.Secret = spec.Secret
	}
	return done, r.Client.AddDestination(ctx, spec)
}

func testDestination(ctx context.Context, r request) (outcome, error) {
	return outcome{Message: "Destination " + r.name() + " accepted the message."}, r.Client.TestDestination(ctx, r.name())
}

func removeDestination(ctx context.Context, r request) (outcome, error) {
	return outcome{Message: "Removed " + r.name() + "."}, r.Client.RemoveDestination(ctx, r.name())
}
