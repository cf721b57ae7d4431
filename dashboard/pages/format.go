package pages

import (
	"fmt"
	"html/template"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/docker/go-units"

	"shoal/core/specdiff"
	"shoal/internal/text/plain"
)

// maxMessageBytes keeps a table small when each of its rows has a long error.
const maxMessageBytes = 400

func templateFuncs() template.FuncMap {
	return template.FuncMap{
		"path": objectPath, "relative": relative, "elapsed": elapsed, "bytes": byteSize, "cpus": cpus, "percent": percent,
		"count": count, "sentence": sentence, "spans": spans, "quoteCommand": quoteCommand, "short": shortID, "join": strings.Join, "image": specdiff.Image,
		"brief":     func(text string) string { return plain.Line(PlainMessage(text), maxMessageBytes) },
		"timestamp": timestamp, "isOpenable": isOpenable,
		"badge": badgeOf, "serviceBadge": serviceBadge, "progressBadge": progressBadge, "taskBadge": taskBadge, "nodeBadge": nodeBadge,
		"serviceState": serviceState, "nodeState": nodeState, "problemBadge": problemBadge, "problemURL": problemURL,
		"volumeBadge": volumeBadge, "taskName": taskName, "nodeRole": nodeRole, "signals": signals,
	}
}

// objectPath returns the URL of an object's page, or of a page below it.
func objectPath(collection, name string, below ...string) string {
	return strings.Join(append([]string{"", collection, url.PathEscape(name)}, below...), "/")
}

// relative describes a time as "5m ago" or "in 2h". It is coarse, so that a page stays the
// same between polls.
func relative(t time.Time) string {
	switch d := time.Since(t); {
	case d < -time.Minute:
		return "in " + coarse(-d)
	case d < -time.Second:
		return "in under a minute"
	case d < time.Minute:
		return "just now"
	default:
		return coarse(d) + " ago"
	}
}

func coarse(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%dd", d/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return fmt.Sprintf("%dm", d/time.Minute)
}

// elapsed is the duration of something that has started, and may not have finished.
func elapsed(start, end time.Time) string {
	if start.IsZero() {
		return ""
	}
	if end.IsZero() {
		end = time.Now()
	}
	return max(end.Sub(start), 0).Round(time.Second).String()
}

func byteSize(n int64) string {
	return units.CustomSize("%.4g %s", float64(n), units.KiB, []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"})
}

func cpus(nano int64) string {
	return strconv.FormatFloat(math.Round(float64(nano)/1e7)/100, 'f', -1, 64)
}

func percent(part, whole int64) int {
	if whole <= 0 {
		return 0
	}
	return int(math.Round(100 * float64(part) / float64(whole)))
}

// count returns "1 task" or "2 tasks".
func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.Itoa(n) + " " + noun
}

// sentence capitalizes a message, unless it begins with a name such as that of a file, and ends it with a full stop.
func sentence(text string) string {
	if text = PlainMessage(text); text == "" {
		return ""
	}
	text = strings.TrimSuffix(text, ".") + "."
	word, _, _ := strings.Cut(text, " ")
	if isName := strings.ContainsAny(strings.TrimSuffix(word, "."), "._/"); isName {
		return text
	}
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}

type span struct {
	Text string
	Code bool
}

// spans splits a message at its backquotes, which enclose commands.
func spans(text string) []span {
	text = PlainMessage(text)
	parts := strings.Split(text, "`")
	if len(parts)%2 == 0 {
		return []span{{Text: text}}
	}
	out := make([]span, len(parts))
	for i, part := range parts {
		out[i] = span{part, i%2 == 1}
	}
	return out
}

// quoteCommand marks the command in a fix from `why`, such as "check the logs: shoal logs web"
// or "shoal service scale web=2 # a comment".
func quoteCommand(fix string) string {
	advice, rest, found := strings.Cut(fix, "shoal ")
	if !found || strings.Contains(fix, "`") || advice != "" && !strings.HasSuffix(advice, ": ") {
		return fix
	}
	arguments, comment, _ := strings.Cut(rest, " # ")
	if comment != "" {
		comment = " (" + comment + ")"
	}
	return advice + "`shoal " + arguments + "`" + comment
}

func shortID(id string) string { return id[:min(len(id), 12)] }

func timestamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
