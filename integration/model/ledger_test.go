package model

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"
)

// recordsFile is the file in each volume to which tasks append records, one number a line.
const recordsFile = "records"

// A record is a number that a task has written and acknowledged. It follows the record that was
// last in that copy, so the records form a tree, and a copy holds the path to one of them.
type record int

// Besides a record that a copy must contain, the ledger can require one of these.
const (
	anything record = 0
	anyData  record = -1
)

func (r record) line() []byte { return fmt.Appendf(nil, "#%d\n", r) }

func (r record) in(content []byte) bool {
	return r == anything || r == anyData && len(content) > 0 || bytes.Contains(content, r.line())
}

// writer is a container that has a volume.
type writer struct {
	name, host, dataset string
	file                *os.File
	running             func() bool
	started, exitAt     time.Time // exitAt is for jobs
	last                record
	branch              *branch
}

// dataset is what a user takes for one volume, NAME or NAME.REPLICA, whichever copies it has.
type dataset struct {
	writer *writer // the one that started last
	noted  *writer // the one that the last expect step saw
	// allowed are the older states to which commands have said that they return.
	allowed []record
	// released means that a command has discarded the data: it may expire, and a task may start empty.
	released bool
	history  []state
}

// state says that since a time, a task could start on a copy with any one of these records.
type state struct {
	since   time.Time
	records []record
}

func (d *dataset) acceptable() []record {
	if d.released {
		return []record{anything}
	}
	return append([]record{d.writer.last}, d.allowed...)
}

func (d *dataset) accepts(content []byte) bool {
	return slices.ContainsFunc(d.acceptable(), func(r record) bool { return r.in(content) })
}

// at returns what a snapshot of that time may hold. Changes in the same instant may be on either side of it.
func (d *dataset) at(t time.Time) []record {
	records := []record{anything}
	for _, s := range d.history {
		if s.since.Before(t) {
			records = slices.Clone(s.records)
		} else if s.since.Equal(t) {
			records = append(records, s.records...)
		}
	}
	return records
}

// branch is a leaf of the tree of records. A copy that has it has all records before it.
type branch struct {
	dataset string
	// inTrash and deleteAt are what the API last said of its copies.
	inTrash  bool
	deleteAt time.Time
	// expired means that the trash has given it up. A container on an unreachable host may still extend it.
	expired bool
	// unlisted is since when the API has not listed its copy, although it could have.
	unlisted time.Time
}

// ledger is the model: what tasks have written, and what commands have given up.
type ledger struct {
	*report

	mu          sync.Mutex
	parents     []record // by record
	writtenAt   map[record]time.Time
	branches    map[record]*branch
	datasets    map[string]*dataset
	writers     []*writer
	cloneStarts int
}

func newLedger(r *report) *ledger {
	return &ledger{
		report: r, parents: []record{0}, writtenAt: map[record]time.Time{}, branches: map[record]*branch{}, datasets: map[string]*dataset{},
	}
}

func (w *writer) content() []byte {
	content, _ := io.ReadAll(io.NewSectionReader(w.file, 0, 1<<30)) // a short read fails an invariant
	return content
}

func lastRecord(content []byte) record {
	n, _ := strconv.Atoi(string(bytes.TrimSpace(content[bytes.LastIndexByte(content, '#')+1:]))) // 0 if there is none
	return record(n)
}

// start checks the invariants of a container that starts, and lets it write its first record.
func (l *ledger) start(w *writer) {
	l.mu.Lock()
	content := w.content()
	w.last, w.started, w.branch = lastRecord(content), time.Now(), &branch{dataset: w.dataset}
	l.logf("%s starts on %s, after record %d of %s", w.name, w.host, w.last, w.dataset)
	l.checkOneWriter(w)
	l.checkIntact(w, content)
	if d := l.datasets[w.dataset]; d == nil {
		l.datasets[w.dataset] = &dataset{writer: w}
	} else {
		l.takeOver(d, w, content)
	}
	l.writers = append(l.writers, w)
	l.mu.Unlock()
	l.write(w)
}

// takeOver makes the copy of w the current one. That uses up the permissions to go back.
func (l *ledger) takeOver(d *dataset, w *writer, content []byte) {
	l.checkCurrent(d, w, content)
	if !d.writer.last.in(content) {
		d.allowed = nil
	}
	// A detached restore may still be under way, but an undelete or a rebind has had its effect.
	d.allowed = slices.DeleteFunc(slices.Clone(d.allowed), func(r record) bool { return r == anyData })
	d.writer, d.released = w, false
}

func (l *ledger) write(w *writer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := record(len(l.parents))
	if _, err := w.file.Write(r.line()); err != nil {
		l.failf(harness, "%s: %v", w.name, err)
	}
	l.parents = append(l.parents, w.last)
	delete(l.branches, w.last)
	if !w.branch.expired {
		l.branches[r] = w.branch
	}
	w.last, l.writtenAt[r] = r, time.Now()
	d := l.datasets[w.dataset]
	d.history = append(d.history, state{time.Now(), d.acceptable()})
}

func (l *ledger) stop(w *writer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.logf("%s has stopped after record %d", w.name, w.last)
	l.writers = slices.DeleteFunc(l.writers, func(other *writer) bool { return other == w })
	w.file.Close()
}

// update changes a dataset, if a task has written to it.
func (l *ledger) update(name string, change func(*dataset)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if d := l.datasets[name]; d != nil {
		change(d)
		d.history = append(d.history, state{time.Now(), d.acceptable()})
	}
}

func (l *ledger) names() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.datasets))
}

// forget gives up the branches in copies that a failure has destroyed.
func (l *ledger) forget(copies []dataCopy) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.branches, func(r record, _ *branch) bool {
		return slices.ContainsFunc(copies, func(d dataCopy) bool { return r.in(d.content) })
	})
}
