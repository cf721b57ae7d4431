package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// logLine matches the first line of a message from t.Log or t.Skip.
var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: ?(.*)`)

// event has the fields of "go doc test2json" that are used here.
type event struct {
	testID
	Action string
	Output string `json:",omitempty"`
}

type watcher struct {
	out, notTested io.Writer
	list           string // the name of the file that has expected
	expected       skips
	isStrict       bool
	pressure       func() string

	lastMessages      map[testID]string
	ran, refusedSkips int
	isComplete        map[string]bool // by package
	endedEarly        []string
}

// watch copies events to their end. Its error is about skips: failures show in the exit status of go test.
func (w *watcher) watch(events io.Reader) error {
	w.lastMessages = map[testID]string{}
	w.isComplete = map[string]bool{}
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var e event
		_ = json.Unmarshal(lines.Bytes(), &e) // any other line is passed on too
		isReplaced := w.handle(e)
		if !isReplaced {
			fmt.Fprintln(w.out, lines.Text())
		}
	}
	switch {
	case lines.Err() != nil:
		return lines.Err()
	case w.refusedSkips > 0:
		return fmt.Errorf("skipped tests that %s does not list: %d", w.list, w.refusedSkips)
	case w.isStrict && len(w.endedEarly) > 0:
		return fmt.Errorf("TestMain has not run the tests of %s", strings.Join(w.endedEarly, ", "))
	case w.isStrict && w.ran == 0:
		return errors.New("no test has run")
	}
	return nil
}

func (w *watcher) handle(e event) (isReplaced bool) {
	isTest := e.Test != ""
	switch {
	case e.Action == "fail":
		w.ran++
		w.print(e.testID, w.pressure())
	case e.Action == "pass" && isTest:
		w.ran++
	case e.Action == "pass" && !w.isComplete[e.Package]:
		w.endedEarly = append(w.endedEarly, e.Package)
	case e.Output == "PASS\n": // printed by testing.M.Run
		w.isComplete[e.Package] = true
	case e.Action == "skip" && isTest:
		return w.judgeSkip(e.testID)
	case e.Action == "output":
		if match := logLine.FindStringSubmatch(e.Output); match != nil {
			w.lastMessages[e.testID] = match[1]
		}
	}
	return false
}

func (w *watcher) judgeSkip(id testID) (hasFailed bool) {
	message := w.lastMessages[id]
	if w.expected.allow(id, message) {
		return false
	}
	fmt.Fprintf(w.notTested, "NOT TESTED: %s %s: %s\n", strings.TrimPrefix(id.Package, "shoal/"), id.Test, message)
	if !w.isStrict {
		return false
	}
	w.refusedSkips++
	w.print(id, "The test was skipped. Provide what it needs, or add it to "+w.list+" with its reason.")
	w.emit(event{testID: id, Action: "fail"})
	return true
}

func (w *watcher) print(id testID, text string) {
	w.emit(event{testID: id, Action: "output", Output: "    " + text + "\n"})
}

func (w *watcher) emit(e event) {
	line, _ := json.Marshal(e) // it has only strings
	fmt.Fprintf(w.out, "%s\n", line)
}
