package notifier

import (
	"fmt"
	"strings"
	"time"

	"shoal/api/notify"
	"shoal/internal/text/plain"
)

const (
	// A readable message has the details of at most maxDetailed problems, and the headlines of maxListed.
	maxDetailed = 20
	maxListed   = 100
	// shortCauseBytes replaces the limit of a cause if a message is too long.
	shortCauseBytes = 200
)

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

// layout is how much of a message is written.
type layout struct {
	detailed, listed int
	causeBytes       int // 0: all
}

// text returns the longest form of a message that fits. It gives up details before headlines.
func text(m *notify.Message, fits func(string) bool) string {
	count := len(m.Data.Problems)
	l := layout{detailed: min(count, maxDetailed), listed: min(count, maxListed)}
	for {
		written := l.write(m)
		switch {
		case fits(written) || l.listed == 0:
			return written
		case l.causeBytes == 0:
			l.causeBytes = shortCauseBytes
		case l.detailed > 1:
			l.detailed--
		case l.listed > 1:
			l.listed--
		case l.detailed > 0:
			l.detailed--
		default:
			l.listed--
		}
	}
}

func (l layout) write(m *notify.Message) string {
	var b strings.Builder
	if m.Type == notify.TestMessage {
		b.WriteString("This is a test message. Problems of the cluster will be reported here.\n\n")
	}
	problems := m.Data.Problems
	for _, p := range problems[:l.detailed] {
		l.writeDetails(&b, p)
	}
	for _, p := range problems[l.detailed:l.listed] {
		b.WriteString(headline(p) + "\n")
	}
	if more := len(problems) - l.listed; more > 0 {
		fmt.Fprintf(&b, "And %d more.\n", more)
	}
	if l.detailed < len(problems) {
		b.WriteString(`"shoal problems" shows the details.` + "\n\n")
	}
	fmt.Fprintf(&b, "Sent by shoal cluster %s to destination %s.\n", m.Data.ClusterID, m.Data.Destination)
	return b.String()
}

func (l layout) writeDetails(b *strings.Builder, p notify.Problem) {
	const timeLayout = time.DateTime + " UTC"
	fmt.Fprintf(b, "%s\nStarted: %s\n", headline(p), p.StartedAt.UTC().Format(timeLayout))
	if !p.EndedAt.IsZero() {
		fmt.Fprintf(b, "Ended: %s\n", p.EndedAt.UTC().Format(timeLayout))
	}
	if p.Cause != "" {
		fmt.Fprintf(b, "Cause: %s\n", plain.Line(p.Cause, l.causeBytes))
	}
	if p.Fix != "" {
		fmt.Fprintf(b, "Next step: %s\n", p.Fix)
	}
	b.WriteString("\n")
}
