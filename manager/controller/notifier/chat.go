package notifier

import (
	"encoding/json"
	"strings"

	"shoal/api/notify"
)

const (
	// maxSlackBytes is Discord's limit of characters, the lowest of the servers that accept Slack's format.
	maxSlackBytes = 2000
	// maxTeamsBytes stays below the 28 KB of Teams, which counts two bytes for a character.
	maxTeamsBytes = 13_000
)

// slackMessage turns off markup and previews, so that names and errors stay text.
type slackMessage struct {
	Text        string `json:"text"`
	Markdown    bool   `json:"mrkdwn"`
	UnfurlLinks bool   `json:"unfurl_links"`
	UnfurlMedia bool   `json:"unfurl_media"`
}

func newSlackMessage(m *notify.Message) slackMessage {
	const breaker = "\u200b" // Discord and Mattermost take these words for mentions even without markup
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;",
		"@everyone", "@"+breaker+"everyone", "@here", "@"+breaker+"here", "@channel", "@"+breaker+"channel", "@all", "@"+breaker+"all").Replace
	fits := func(text string) bool { return len(escape(text)) <= maxSlackBytes }
	return slackMessage{Text: escape(text(m, fits))}
}

// teamsMessage has an Adaptive Card, without which a workflow accepts a request and posts nothing.
type teamsMessage struct {
	Type        string            `json:"type"`
	Attachments []teamsAttachment `json:"attachments"`
}

type teamsAttachment struct {
	ContentType string       `json:"contentType"`
	Content     adaptiveCard `json:"content"`
}

type adaptiveCard struct {
	Schema  string          `json:"$schema"`
	Type    string          `json:"type"`
	Version string          `json:"version"`
	Body    []richTextBlock `json:"body"`
}

// richTextBlock is one line. Unlike a TextBlock, it is not read as Markdown.
type richTextBlock struct {
	Type    string    `json:"type"`
	Spacing string    `json:"spacing,omitempty"`
	Inlines []textRun `json:"inlines"`
}

type textRun struct {
	Type string `json:"type"`
	Text string `json:"text"`
}

func newTeamsMessage(m *notify.Message) teamsMessage {
	fits := func(text string) bool {
		body, err := json.Marshal(teamsMessageOf(text))
		return err == nil && len(body) <= maxTeamsBytes
	}
	return teamsMessageOf(text(m, fits))
}

func teamsMessageOf(text string) teamsMessage {
	card := adaptiveCard{Schema: "http://adaptivecards.io/schemas/adaptive-card.json", Type: "AdaptiveCard", Version: "1.2"}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		spacing := ""
		for line := range strings.SplitSeq(paragraph, "\n") {
			card.Body = append(card.Body, richTextBlock{Type: "RichTextBlock", Spacing: spacing, Inlines: []textRun{{Type: "TextRun", Text: line}}})
			spacing = "None"
		}
	}
	return teamsMessage{Type: "message", Attachments: []teamsAttachment{{ContentType: "application/vnd.microsoft.card.adaptive", Content: card}}}
}
