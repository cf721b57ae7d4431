package notifier

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"shoal/api/notify"
)

func messageOf(count int, cause string) *notify.Message {
	m := &notify.Message{Type: notify.ProblemsMessage}
	for i := range count {
		p := notify.Problem{Status: notify.Firing, Summary: fmt.Sprintf("service s%d is down", i), Cause: cause, Fix: "shoal why"}
		m.Data.Problems = append(m.Data.Problems, p)
	}
	return m
}

func TestSlackTextIsEscaped(t *testing.T) {
	got := newSlackMessage(messageOf(1, "<!channel> & more @everyone web@sha256")).Text
	if !strings.Contains(got, "&lt;!channel&gt; &amp; more") || strings.Contains(got, "@everyone") || !strings.Contains(got, "web@sha256") {
		t.Errorf("got %q", got)
	}
}

func TestMessagesFitTheirChat(t *testing.T) {
	for _, cause := range []string{"short", strings.Repeat("long ", 120), strings.Repeat("&", 600), strings.Repeat("語", 200)} {
		for _, count := range []int{1, 8, 50, 500} {
			m := messageOf(count, cause)
			slack := newSlackMessage(m).Text
			teams, err := json.Marshal(newTeamsMessage(m))
			if err != nil || len(slack) > 2000 || 2*len(teams) > 28_000 {
				t.Errorf("%d problems with %.9q: %d bytes for Slack, %d for Teams, error %v", count, cause, len(slack), len(teams), err)
			}
			for _, text := range []string{slack, string(teams)} {
				listed := strings.Count(text, "Problem: ")
				isComplete := listed == count || strings.Contains(text, fmt.Sprintf("And %d more.", count-listed))
				if listed < min(count, 8) || !isComplete || !strings.Contains(text, "Next step: shoal why") {
					t.Errorf("%d problems with %.9q: %s", count, cause, text)
				}
			}
		}
	}
}

func TestTeamsGetsAnAdaptiveCard(t *testing.T) {
	body, err := json.Marshal(newTeamsMessage(messageOf(1, "[a](b)")))
	for _, want := range []string{
		`{"type":"message","attachments":[{"contentType":"application/vnd.microsoft.card.adaptive"`, `{"type":"TextRun","text":"Cause: [a](b)"}`,
	} {
		if err != nil || !strings.Contains(string(body), want) {
			t.Errorf("%s lacks %s; error %v", body, want, err)
		}
	}
}
