package tasklog

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/google/go-cmp/cmp"
)

func second(n int) time.Time { return time.Date(2026, 3, 1, 0, 0, n, 0, time.UTC) }

func TestResponsesKeepEveryByte(t *testing.T) {
	source := &Source{ID: "c1", Service: "web", Slot: 1}
	want := []Line{
		{Source: source, Time: second(1), Text: []byte(`{"End":{}}`)},
		{Source: source, Time: second(2), Stderr: true, Text: []byte("\x00\xff\x1b[31m\r")},
		{Source: source, Time: second(3), Partial: true, Text: bytes.Repeat([]byte("x"), 100_000)},
		{Source: source, Time: second(4), Text: []byte{}},
	}
	var encoder Encoder
	var data []byte
	for _, line := range want {
		data = append(encoder.AppendLine(data, line), '\n')
	}
	data = append(data, `{"OfALaterVersion":1}`+"\n"...)
	data = AppendRecord(data, Record{Gap: &Gap{Reason: Evicted}})
	complete := AppendRecord(slices.Clone(data), Record{End: &End{Found: true}})

	var gaps []Gap
	decoder := NewDecoder(bytes.NewReader(complete), func(g Gap) { gaps = append(gaps, g) })
	var got []Line
	for line := range decoder.Lines() {
		line.Text = bytes.Clone(line.Text)
		got = append(got, line)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if end, err := decoder.End(); err != nil || !end.Found || len(gaps) != 1 {
		t.Errorf("end %+v, gaps %v: %v", end, gaps, err)
	}
	for _, cut := range [][]byte{data, data[:len(data)/2]} {
		decoder = NewDecoder(bytes.NewReader(cut), func(Gap) {})
		count := len(slices.Collect(decoder.Lines()))
		if _, err := decoder.End(); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("a response that ends after %d lines: %v", count, err)
		}
	}
}

func TestMergeOpensOnlyLogsThatOverlap(t *testing.T) {
	open, mostOpen := 0, 0
	input := func(seconds ...int) Input {
		return Input{From: second(seconds[0]), Lines: func(yield func(Line) bool) {
			open++
			defer func() { open-- }()
			mostOpen = max(mostOpen, open)
			for _, n := range seconds {
				if !yield(Line{Time: second(n)}) {
					return
				}
			}
		}}
	}
	inputs := []Input{input(7, 9), input(1, 4), input(5, 6, 8), input(2, 3)}
	var got []int
	for line := range Merge(inputs) {
		got = append(got, line.Time.Second())
	}
	if !slices.Equal(got, []int{1, 2, 3, 4, 5, 6, 7, 8, 9}) || mostOpen != 2 {
		t.Errorf("got %v with %d open logs", got, mostOpen)
	}
	for line := range Merge(inputs) {
		if line.Time.Equal(second(2)) {
			break
		}
	}
	if open != 0 {
		t.Errorf("%d logs were left open", open)
	}
}

func TestQueriesAreChecked(t *testing.T) {
	valid := Query{Service: "web", Revision: 3, Container: "main", Follow: true, Since: second(1), Until: second(2), Grep: "a&b", Tail: new(0)}
	if got, err := ParseQuery(valid.Values()); err != nil || !cmp.Equal(got, valid) || got.Check() != nil {
		t.Errorf("got %+v: %v", got, err)
	}
	for field, q := range map[string]Query{
		"exactly one": {Service: "web", Stack: "shop"},
		"revision":    {Stack: "shop", Revision: 1},
		"tail":        {Service: "web", Filter: Filter{Tail: new(-1)}},
		"until":       {Service: "web", Filter: Filter{Since: second(2), Until: second(1)}},
		"grep: error": {Service: "web", Filter: Filter{Grep: "order ("}},
		"1024":        {Service: "web", Filter: Filter{Grep: strings.Repeat("x", MaxPattern+1)}},
	} {
		if err := q.Check(); !errdefs.IsInvalidArgument(err) || !strings.Contains(err.Error(), field) {
			t.Errorf("%s: %v", field, err)
		}
	}
}

func TestMatcher(t *testing.T) {
	for pattern, want := range map[string]bool{
		"": true, "order 4711": true, `4711\.`: true, "^order": false, "^paid": true, `\.$`: true, "(?i)ORDER": true, `\Qorder (`: false, "47.1": true, `47\.1`: false,
		"refund|(order)+": true, "refund|x*": true, "(refund)?paid": true, "(?i)pAid|É": true, "(?i)4711\\.$": true, "(?i)unpaid": false, "refund|due": false,
	} {
		matches, err := Filter{Grep: pattern}.Matcher()
		if err != nil || matches([]byte("paid order 4711.\r")) != want {
			t.Errorf("%q: want %t: %v", pattern, want, err)
		}
	}
}
