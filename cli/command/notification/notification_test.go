package notification

import (
	"testing"

	"shoal/api/notify"
)

func TestTypeFollowsTheURL(t *testing.T) {
	for _, test := range []struct {
		given, stored string
		want          notify.Type
	}{
		{given: "https://hooks.slack.com/services/T/B/x", want: notify.Slack},
		{given: "https://discord.com/api/webhooks/1/x?thread_id=2", stored: "https://discord.com/api/webhooks/1/x/slack?thread_id=2", want: notify.Slack},
		{given: "https://discord.com/api/webhooks/1/x/slack", want: notify.Slack},
		{given: "https://prod-1.westus.logic.azure.com:443/workflows/x?sig=y", want: notify.Teams},
		{given: "https://notdiscord.com/hook", want: notify.Webhook},
	} {
		if test.stored == "" {
			test.stored = test.given
		}
		spec, err := new(addOptions).newSpec(nil, "ops", test.given)
		if err != nil || spec.Type != test.want || spec.URL != test.stored {
			t.Errorf("%s: got %s at %s, error %v", test.given, spec.Type, spec.URL, err)
		}
	}
}
