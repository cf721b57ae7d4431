package archive

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// This file keeps lines of text in a file per hour, within a number of files and a total size.
// Writes are not flushed: a loss of power may cost the last of them.

const (
	nameLayout    = "2006-01-02T15" // in UTC
	temporaryName = "rewrite.tmp"
	batchMark     = '#' // begins a line with the ID of the batch that precedes it
	formMark      = '=' // begins the first checked line of a file that was rewritten
	// keptBatches is how many IDs a rewrite keeps. Only the last batch of each proxy process can come again.
	keptBatches = 16
)

// hourDir is a directory of such files. It is safe for concurrent use.
type hourDir struct {
	path     string
	maxBytes int64

	mu    sync.Mutex // orders writes, and keeps readers from seeing part of one
	bytes int64      // at least the size of all files, once Trim has measured it
}

// newHourDir returns a directory that is created with its first file.
func newHourDir(path string, maxBytes int64) *hourDir {
	return &hourDir{path: path, maxBytes: maxBytes}
}

func (d *hourDir) pathOf(hour time.Time) string {
	return filepath.Join(d.path, hour.UTC().Format(nameLayout))
}

// Hours returns the start of each hour that has a file, oldest first.
func (d *hourDir) Hours() (hours []time.Time) {
	entries, _ := os.ReadDir(d.path) // it exists only after the first write
	for _, entry := range entries {
		if hour, err := time.Parse(nameLayout, entry.Name()); err == nil {
			hours = append(hours, hour)
		}
	}
	return hours
}

// HoursBetween returns the Hours that overlap a range.
func (d *hourDir) HoursBetween(since, until time.Time) []time.Time {
	return slices.DeleteFunc(d.Hours(), func(hour time.Time) bool {
		return !hour.Before(until) || !hour.Add(time.Hour).After(since)
	})
}

// HoursExceptNewest returns the Hours up to now, without the newest n of those.
// Counting files instead of measuring their age keeps a clock that jumps from expiring them.
func (d *hourDir) HoursExceptNewest(n int, now time.Time) []time.Time {
	hours := slices.DeleteFunc(d.Hours(), func(hour time.Time) bool { return hour.After(now) })
	return hours[:max(len(hours)-n, 0)]
}

// Append adds lines to the file of the hour that contains at. HasBatch then finds batchID, unless that is empty.
func (d *hourDir) Append(at time.Time, lines hourLines, batchID string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	content := hourLines("\n") // ends the line of a write that was cut short
	if d.sizeOf(at) == 0 {
		content = hourLines(formatLine)
	}
	content = append(content, lines...)
	if batchID != "" {
		content.Add(append([]byte{batchMark}, batchID...))
	}
	if d.bytes+int64(len(content)) > d.maxBytes {
		if err := d.evictLocked(d.maxBytes - int64(len(content))); err != nil {
			return err
		}
	}
	if err := os.Mkdir(d.path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	file, err := os.OpenFile(d.pathOf(at), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	written, err := file.Write(content)
	d.bytes += int64(written)
	return errors.Join(err, file.Close())
}

// Trim keeps the newest n files up to now, as far as they fit. Call it before the first Append.
func (d *hourDir) Trim(n int, now time.Time) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, hour := range d.HoursExceptNewest(n, now) {
		if err := os.Remove(d.pathOf(hour)); err != nil {
			return err
		}
	}
	return d.evictLocked(d.maxBytes)
}

// evictLocked removes the oldest files until the rest take at most limit bytes.
func (d *hourDir) evictLocked(limit int64) error {
	d.bytes = d.Bytes()
	for _, hour := range d.Hours() {
		if d.bytes <= limit {
			break
		}
		size := d.sizeOf(hour)
		if err := os.Remove(d.pathOf(hour)); err != nil {
			return err
		}
		d.bytes -= size
	}
	return nil
}

// Bytes returns the size of all files.
func (d *hourDir) Bytes() (sum int64) {
	for _, hour := range d.Hours() {
		sum += d.sizeOf(hour)
	}
	return sum
}

func (d *hourDir) sizeOf(hour time.Time) int64 {
	info, err := os.Stat(d.pathOf(hour))
	if err != nil {
		return 0 // it has just been removed
	}
	return info.Size()
}

// hourFile is the content that a file had when it was opened.
type hourFile struct {
	file *os.File
	size int64
}

// Open returns the file of the hour that contains at.
func (d *hourDir) Open(at time.Time) (hourFile, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.openLocked(at)
}

func (d *hourDir) openLocked(at time.Time) (hourFile, error) {
	file, err := os.Open(d.pathOf(at))
	if err != nil {
		return hourFile{}, err
	}
	return hourFile{file: file, size: d.sizeOf(at)}, nil
}

// Close ignores errors, because nothing was written.
func (f hourFile) Close() { _ = f.file.Close() }

func (f hourFile) scan(visit func(text []byte) bool) (isIntact bool) {
	isDamaged, err := scan(io.NewSectionReader(f.file, 0, f.size), visit)
	return !isDamaged && err == nil
}

// Read passes each line that can be read to visit, and reports whether those are all. It reuses the text.
func (f hourFile) Read(visit func(text []byte)) (isIntact bool) {
	return f.scan(func(text []byte) bool {
		if text[0] != batchMark && text[0] != formMark {
			visit(text)
		}
		return true
	})
}

// Form returns the one that Rewrite has given the file, or "".
func (f hourFile) Form() (form string) {
	f.scan(func(text []byte) bool {
		if text[0] == formMark {
			form = string(text[1:])
		}
		return false
	})
	return form
}

func (f hourFile) lastBatches() (ids []string) {
	f.scan(func(text []byte) bool {
		if text[0] == batchMark {
			ids = append(ids[max(len(ids)+1-keptBatches, 0):], string(text[1:]))
		}
		return true
	})
	return ids
}

// HasBatch reports whether a batch is among the last that were appended for an hour.
func (d *hourDir) HasBatch(at time.Time, batchID string) bool {
	f, err := d.Open(at)
	if err != nil {
		return false
	}
	defer f.Close()
	return slices.Contains(f.lastBatches(), batchID)
}

// hourConverter passes the new lines of a file to write.
type hourConverter func(old hourFile, write func(text []byte))

// Rewrite replaces a file in one step with the result of convert, unless it has this form already.
func (d *hourDir) Rewrite(hour time.Time, form string, convert hourConverter) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	old, err := d.openLocked(hour)
	if err != nil {
		return err
	}
	defer old.Close()
	if old.Form() == form {
		return nil
	}
	temporary := filepath.Join(d.path, temporaryName)
	defer os.Remove(temporary) //nolint:errcheck // it is gone unless the rewrite has failed
	if err := writeConverted(temporary, old, form, convert); err != nil {
		return err
	}
	if err := os.Rename(temporary, d.pathOf(hour)); err != nil {
		return err
	}
	d.bytes += d.sizeOf(hour) - old.size
	return nil
}

func writeConverted(path string, old hourFile, form string, convert hourConverter) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(file, maxLineBytes)
	write := func(text []byte) {
		line := hourLines(out.AvailableBuffer())
		line.Add(text)
		_, _ = out.Write(line) // Flush returns the error
	}
	_, _ = out.WriteString(formatLine) // Flush returns the error
	write(append([]byte{formMark}, form...))
	convert(old, write)
	for _, id := range old.lastBatches() {
		write(append([]byte{batchMark}, id...))
	}
	return errors.Join(out.Flush(), file.Sync(), file.Close())
}
