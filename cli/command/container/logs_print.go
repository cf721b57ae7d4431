package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/runspec"
	"shoal/api/tasklog"
	"shoal/cli/command"
	"shoal/internal/text/plain"
	"shoal/internal/text/timeutil"
)

const attributePrefix = "com.docker.swarm."

// Query returns what the flags select. The caller sets its stack, service or task.
func (l *LogsFlags) Query() (q tasklog.Query, err error) {
	q = tasklog.Query{Revision: uint64(l.revision), Container: l.container, Follow: l.Follow, //nolint:gosec // at least 0
		Grep: l.grep}
	if _, err := q.Matcher(); err != nil {
		return q, &command.ExitError{Code: command.CodeFlag, Err: err}
	}
	now := time.Now()
	if q.Since, err = moment("since", l.Since, now); err != nil {
		return q, err
	}
	if q.Until, err = moment("until", l.Until, now); err != nil {
		return q, err
	}
	q.Tail, err = tasklog.ParseTail(l.Tail)
	return q, err
}

func moment(flag, text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := timeutil.ParseMoment(text, now)
	if err != nil {
		return at, fmt.Errorf("invalid value for %q: %w", flag, err)
	}
	return at, nil
}

// Print prints the lines of a query, and warns of gaps. It fails if existing lines could not be read, unless it follows.
func (l *LogsFlags) Print(ctx context.Context, s *command.Shell, api *client.Client, q tasklog.Query) error {
	var unreadable []string
	onGap := func(gap tasklog.Gap) {
		text := plain.Line(gap.Describe(time.Local), 0) //nolint:gosmopolitan // the user's
		if gap.Reason == tasklog.Unreadable && !q.Follow {
			unreadable = append(unreadable, text)
		} else {
			fmt.Fprintln(s.Err, "WARNING:", text)
		}
	}
	prefixes := map[*tasklog.Source]string{}
	var text []byte
	onLine := func(line tasklog.Line) error {
		prefix, isKnown := prefixes[line.Source]
		if !isKnown {
			prefix = l.prefix(line.Source)
			prefixes[line.Source] = prefix
		}
		text = l.appendLine(text[:0], prefix, line)
		out := s.Out
		if line.Stderr {
			out = s.Err
		}
		_, err := out.Write(text)
		return err
	}
	err := api.ReadLogs(ctx, q, onLine, onGap)
	if len(unreadable) > 0 && ctx.Err() == nil {
		return errors.New("the log is incomplete: " + strings.Join(unreadable, "; "))
	}
	return err
}

func (l *LogsFlags) appendLine(text []byte, prefix string, line tasklog.Line) []byte {
	if l.Timestamps {
		text = line.Time.UTC().AppendFormat(text, tasklog.TimeLayout+" ")
	}
	text = append(text, prefix...)
	text = append(text, line.Text...)
	if l.Raw && line.Partial {
		return text
	}
	return append(text, '\n')
}

// prefix is what precedes the lines of a container, as in docker service logs.
func (l *LogsFlags) prefix(source *tasklog.Source) string {
	details, _ := url.ParseQuery(strings.ReplaceAll(source.Details, ",", "&")) // the valid ones are enough
	switch {
	case l.Raw && l.Details:
		return rawDetails(source, details)
	case l.Raw:
		return ""
	case l.Details:
		return l.taskName(source) + "    | " + shownDetails(details)
	}
	return l.taskName(source) + "    | "
}

// taskName returns "web.1.abc@node".
func (l *LogsFlags) taskName(source *tasklog.Source) string {
	short := func(id string) string {
		if l.noTrunc {
			return id
		}
		return id[:min(len(id), 12)]
	}
	service := source.Service
	node := cmp.Or(source.Node, short(source.NodeID))
	if l.noResolve {
		service = source.ServiceID
		node = short(source.NodeID)
	}
	slot := source.NodeID
	if source.Slot != 0 {
		slot = strconv.Itoa(source.Slot)
	}
	name := service + "." + slot
	if !l.noIDs {
		name += "." + short(source.TaskID)
	}
	name += "@" + node
	if source.Container != "" {
		name += " [" + source.Container + "]"
	}
	return name
}

// rawDetails returns the attributes that Docker's API has for a line.
func rawDetails(source *tasklog.Source, details url.Values) string {
	details.Set(attributePrefix+"node.id", source.NodeID)
	details.Set(attributePrefix+"service.id", source.ServiceID)
	details.Set(attributePrefix+"task.id", source.TaskID)
	if source.Container != "" {
		details.Set(runspec.ContainerLabel, source.Container)
	}
	return strings.ReplaceAll(details.Encode(), "&", ",") + " "
}

// shownDetails are those that say something beside whose line it is.
func shownDetails(details url.Values) string {
	var shown []string
	for _, k := range slices.Sorted(maps.Keys(details)) {
		if k != "" && k != runspec.ContainerLabel && !strings.HasPrefix(k, attributePrefix) {
			shown = append(shown, k+"="+details.Get(k))
		}
	}
	if len(shown) == 0 {
		return ""
	}
	return strings.Join(shown, ",") + " "
}
