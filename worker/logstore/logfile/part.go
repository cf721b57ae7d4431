package logfile

import (
	"iter"
	"time"

	"shoal/internal/docker/dockerlog"
)

// Cause says why the files lack lines.
type Cause string

// Causes of a Loss.
const (
	// Rotated lines were deleted by the engine.
	Rotated Cause = "rotated"
	// PossiblyRotated means that the engine keeps no more files, and nothing shows whether the oldest is the first.
	PossiblyRotated Cause = "possibly rotated"
	// Damaged lines cannot be decoded, as when a power cut has left zero bytes in their place.
	Damaged Cause = "damaged"
)

// Loss is the error that takes the place of missing lines. The log continues after it.
type Loss struct {
	Cause Cause
	// Until is the time of the next line, or that of the last write if none follows.
	Until time.Time
}

func (l *Loss) Error() string {
	return "the log is " + string(l.Cause) + " before " + l.Until.Format(time.RFC3339Nano)
}

// Entries yields lines, a *Loss wherever some are missing, and last any other error.
type Entries = iter.Seq2[dockerlog.Entry, error]

// Parts divides the log into consecutive parts of about size bytes, which can be read in any order and several times.
// A compressed file is one part, and a part may be empty.
func (l *Log) Parts(size int64) (parts []Entries) {
	var starts []position
	for i, f := range l.files {
		starts = append(starts, position{file: i})
		for offset := size; offset < f.info.Size() && !f.isCompressed; offset += size {
			starts = append(starts, position{file: i, offset: offset})
		}
	}
	starts = append(starts, position{file: len(l.files)})
	for i, end := range starts[1:] {
		parts = append(parts, dockerlog.Join(l.pieces(l.between(starts[i], end), i == 0)))
	}
	return parts
}

// between yields the records of a part. A position can be anywhere in a line, so the border between two parts is
// after the first record that starts there or later and ends a line.
func (l *Log) between(from, to position) iter.Seq2[record, error] {
	return func(yield func(record, error) bool) {
		hasBegun := from == position{}
		for r, err := range l.records(from) {
			isOwn := hasBegun || err != nil
			if isOwn && !yield(r, err) {
				return
			}
			endsLine := !r.isDamaged && !r.Partial
			isPastEnd := !r.start.isBefore(to)
			// If no line ends within the part, an earlier part reads all of it.
			if isPastEnd && (endsLine || !hasBegun) {
				return
			}
			hasBegun = hasBegun || endsLine
		}
	}
}

// pieces yields the intact records, with one Loss for each run of damaged ones.
func (l *Log) pieces(records iter.Seq2[record, error], isFirstPart bool) Entries {
	return func(yield func(dockerlog.Entry, error) bool) {
		isAtStart := isFirstPart
		isAfterDamage := false
		for r, err := range records {
			if err != nil {
				yield(dockerlog.Entry{}, err)
				return
			}
			if r.isDamaged {
				isAfterDamage = true
				continue
			}
			var loss *Loss
			switch {
			case isAfterDamage:
				loss = &Loss{Cause: Damaged, Until: r.Time}
			case isAtStart:
				loss = l.rotation(r.Time)
			}
			if loss != nil && !yield(dockerlog.Entry{}, loss) {
				return
			}
			if !yield(r.Entry, nil) {
				return
			}
			isAtStart = false
			isAfterDamage = false
		}
		if isAfterDamage {
			yield(dockerlog.Entry{}, &Loss{Cause: Damaged, Until: l.files[len(l.files)-1].info.ModTime()})
		}
	}
}
