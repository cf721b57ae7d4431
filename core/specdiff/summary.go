package specdiff

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/internal/text/plain"
)

const (
	maxSummaryObjects  = 20
	maxSummarySettings = 6
	maxNameBytes       = 100

	omittedFormat = "and %d more"
)

// Summary says briefly how two specs of a stack differ, with a line for each change, such as
// "service shop_web: image shop:2, variable DEBUG". It has no values that could be secrets.
func Summary(from, to stackspec.Spec) []string { return summarize(Parts(from, to)) }

// SummaryWithReplicas is [Summary] for a deploy that sets the replicas of autoscaled services too.
func SummaryWithReplicas(from, to stackspec.Spec) []string { return summarize(exactParts(from, to)) }

// Names returns the objects that the lines of a [Summary] name, and how many lines it has left out.
// Revisions store these lines, so their form must not change.
func Names(summary []string) (names []string, omitted int) {
	for _, line := range summary {
		objects, _, isChange := strings.Cut(line, ": ")
		if !isChange {
			_, _ = fmt.Sscanf(line, omittedFormat, &omitted) // any other line counts as none
			continue
		}
		_, list, _ := strings.Cut(objects, " ")
		names = append(names, strings.Split(list, ", ")...)
	}
	return names, omitted
}

// change is a line of a summary.
type change struct {
	kind  string
	names []string
	what  string
}

func (c change) String() string {
	kind := c.kind
	if len(c.names) > 1 {
		kind += "s"
	}
	return kind + " " + strings.Join(c.names, ", ") + ": " + c.what
}

// summarize puts the services with the same change on one line, as those that share a build.
func summarize(parts []Part) (lines []string) {
	var changes []change
	for _, p := range parts {
		what := describe(p)
		if what == "" {
			continue
		}
		kind, name, _ := strings.Cut(p.Name, " ")
		same := slices.IndexFunc(changes, func(c change) bool { return c.kind == kind && c.what == what })
		if kind == "service" && same >= 0 {
			changes[same].names = append(changes[same].names, name)
			continue
		}
		changes = append(changes, change{kind, []string{name}, what})
	}
	for _, c := range changes {
		lines = append(lines, c.String())
	}
	return atMost(lines, maxSummaryObjects)
}

// describe returns "" for a part without a difference.
func describe(p Part) string {
	switch {
	case p.From == nil:
		return "added"
	case p.To == nil:
		return "removed"
	case reflect.DeepEqual(p.From, p.To):
		return ""
	}
	lines := Lines(p.From, p.To)
	_, isService := p.To.(policyText)
	switch {
	case len(lines) == 0:
		return ""
	case isService:
		return Settings(lines)
	}
	return "changed"
}

// Settings names what the lines of a service are about, such as "image shop:2, variable DEBUG".
// Its only values are images, replica counts and resources.
func Settings(lines []Line) string {
	var images, others []string
	isRebuilt := false
	for _, l := range lines {
		switch {
		case l.Path == buildPath:
			isRebuilt = isRebuilt || l.Sign == '+'
		case l.Path == imagePath:
			images = append(images, Image(l.Value))
		case strings.HasPrefix(l.Path, "TaskTemplate.Placement.Platforms"): // they come with the image
		default:
			others = append(others, settingOf(l, lines))
		}
	}
	slices.Sort(others)
	settings := append(imageSetting(images, isRebuilt), slices.Compact(others)...)
	return cmp.Or(strings.Join(atMost(settings, maxSummarySettings), ", "), "source of the image")
}

// imageSetting takes the names of the image in the order of Lines: the new one is last.
func imageSetting(images []string, isRebuilt bool) []string {
	switch {
	case isRebuilt:
		return []string{"new build"}
	case len(images) == 0:
		return nil
	case len(images) == 2 && images[0] == images[1]:
		return []string{"new digest of image " + images[0]}
	}
	return []string{"image " + images[len(images)-1]}
}

// Keys is Settings without any value.
func Keys(lines []Line) (keys []string) {
	for _, l := range lines {
		keys = append(keys, keyOf(l))
	}
	slices.Sort(keys)
	return atMost(slices.Compact(keys), maxSummarySettings)
}

func settingOf(l Line, all []Line) string {
	if isAmount(l) {
		return fmt.Sprintf("%s from %s to %s", keyOf(l), amount(all, l.Path, '-'), amount(all, l.Path, '+'))
	}
	return keyOf(l)
}

func isAmount(l Line) bool {
	isResource := strings.HasPrefix(l.Path, "TaskTemplate.Resources.") && !strings.Contains(l.Path, "[")
	return isResource || l.Path == "Mode.Replicated.Replicas"
}

// keyOf returns the name of a variable, the whole key of an amount, and otherwise the start of the key.
func keyOf(l Line) string {
	if l.Path == envPath {
		name, _, _ := strings.Cut(l.Value, "=")
		return "variable " + plain.Line(name, maxNameBytes)
	}
	key, _, _ := strings.Cut(l.InCompose().Path, "[")
	if isAmount(l) {
		return key
	}
	depth := 1
	if strings.HasPrefix(key, "deploy.") {
		depth = 2
	}
	names := strings.Split(key, ".")
	return strings.Join(names[:min(depth, len(names))], ".")
}

func amount(lines []Line, path string, sign byte) string {
	for _, l := range lines {
		if l.Path == path && l.Sign == sign {
			return l.InCompose().Value
		}
	}
	return "none"
}

func atMost(items []string, limit int) []string {
	if len(items) <= limit {
		return items
	}
	return append(items[:limit], fmt.Sprintf(omittedFormat, len(items)-limit))
}
