package progress

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/cli/format"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/internal/text/plain"
)

// MaxBars limits the display: above it only the sums are shown, as Docker does.
const MaxBars = 20

func (c *convergence) replicatedBars(r converge.Result) (bars []format.Bar) {
	if r.Desired > MaxBars {
		return nil
	}
	for i := range r.Desired {
		bars = append(bars, format.Bar{Name: fmt.Sprintf("%d/%d", i+1, r.Desired)})
	}
	if c.slots == nil {
		c.slots = map[int]int{}
	}
	for _, t := range displayed(r) {
		if _, ok := c.slots[t.Slot]; !ok {
			c.slots[t.Slot] = len(c.slots)
		}
		if at := c.slots[t.Slot]; at < len(bars) {
			Fill(&bars[at], t)
		}
	}
	return bars
}

func globalBars(r converge.Result) (bars []format.Bar) {
	if len(r.Slots) > MaxBars {
		return nil
	}
	for _, t := range displayed(r) {
		b := format.Bar{Name: format.TruncateID(t.NodeID)}
		Fill(&b, t)
		bars = append(bars, b)
	}
	return bars
}

// displayed returns the tasks that get a bar, in order.
func displayed(r converge.Result) []*converge.Task {
	tasks := slices.SortedFunc(maps.Values(r.Slots), func(a, b *converge.Task) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.NodeID, b.NodeID))
	})
	return slices.DeleteFunc(tasks, func(t *converge.Task) bool { return t.Outdated || t.Node.Down })
}

func jobFrame(r converge.Result) format.Frame {
	active := 0
	for _, t := range r.Slots {
		if !t.State.Terminal() {
			active++
		}
	}
	f := format.Frame{Header: fmt.Sprintf("job progress: %d out of %d complete, %d active", r.Complete, r.Desired, active)}
	if r.Ready {
		f.Footer = "job complete"
	}
	return f
}

// Fill shows a task in its bar: its error, what it waits for, or how far it is.
func Fill(b *format.Bar, t *converge.Task) {
	if cause := cmp.Or(t.Err, t.WaitsFor()); cause != "" {
		b.Text = shorten(cause)
		return
	}
	if t.Desired <= taskstate.Running && !t.State.Terminal() {
		b.Text, b.Current, b.Total = t.State.String(), barLength(t.State), barLength(taskstate.Running)
	}
}

// barLength matches Docker, which counts from 1 and has an unused state after new.
func barLength(s taskstate.State) int {
	if s == taskstate.New {
		return 1
	}
	return slices.Index(taskstate.All(), s) + 2
}

// shorten keeps an error on one line of a narrow terminal.
func shorten(s string) string {
	const width = 75
	return plain.Cut(strings.Join(strings.Fields(s), " "), width)
}
