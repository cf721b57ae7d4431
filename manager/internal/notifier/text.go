package notifier

import (
	"fmt"
	"strings"
	"time"

	"shoal/api/notify"
)

// maxListed keeps a message readable, and below Slack's limit of 40,000 characters.
const maxListed = 20

// slackMessage turns off markup and previews, so that names and errors stay text.
type slackMessage struct {
	Text        string `json:"text"`
	Markdown    bool   `json:"mrkdwn"`
	UnfurlLinks bool   `json:"unfurl_links"`
	UnfurlMedia bool   `json:"unfurl_media"`
}

func newSlackMessage(m *notify.Message) slackMessage {
	return slackMessage{Text: strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text(m))}
}

func headline(p notify.Problem) string {
	return map[notify.Status]string{notify.Firing: "Problem: ", notify.Resolved: "Resolved: ", notify.Notice: "Notice: "}[p.Status] + p.Summary
}

func subject(m *notify.Message) string {
	prefix, problems := "[shoal "+m.Data.Destination+"] ", m.Data.Problems
	switch len(problems) {
	case 0:
		return prefix + "Test message"
	case 1:
		return prefix + headline(problems[0])
	}
	return fmt.Sprintf("%s%s, and %d more", prefix, headline(problems[0]), len(problems)-1)
}

func text(m *notify.Message) string {
	const layout = time.DateTime + " UTC"
	var b strings.Builder
	if m.Type == notify.TestMessage {
		b.WriteString("This is a test message. Problems of the cluster will be reported here.\n\n")
	}
	for i, p := range m.Data.Problems {
		if i == maxListed {
			fmt.Fprintf(&b, "And %d more.\n\n", len(m.Data.Problems)-i)
			break
		}
		fmt.Fprintf(&b, "%s\nStarted: %s\n", headline(p), p.StartedAt.UTC().Format(layout))
		if !p.EndedAt.IsZero() {
			fmt.Fprintf(&b, "Ended: %s\n", p.EndedAt.UTC().Format(layout))
		}
		if p.Cause != "" {
			fmt.Fprintf(&b, "Cause: %s\n", p.Cause)
		}
		if p.Fix != "" {
			fmt.Fprintf(&b, "Next step: %s\n", p.Fix)
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "Sent by shoal cluster %s to destination %s.\n", m.Data.ClusterID, m.Data.Destination)
	return b.String()
}
