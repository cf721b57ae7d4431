package logfile

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// encode returns the records that a driver writes for texts, which are partial unless they end in a newline.
func encode(driver string, at time.Time, texts ...string) (data []byte) {
	for _, text := range texts {
		if driver == "json-file" {
			data = fmt.Appendf(data, `{"log":%q,"stream":"stderr","attrs":{"log":"a b","env":"x"},"time":%q}`+"\n", text, at.Format(time.RFC3339Nano))
			continue
		}
		line, endsLine := strings.CutSuffix(text, "\n")
		message := binary.AppendUvarint([]byte("\x0a\x06stderr\x10"), uint64(at.UnixNano()))
		message = binary.AppendUvarint(append(message, 0x1a), uint64(len(line)))
		message = append(message, line...)
		metadata := "\x20\x01\x2a\x02\x18\x01"
		if endsLine {
			metadata = "\x20\x01\x2a\x04\x08\x01\x18\x02"
		}
		message = append(message, metadata...)
		length := binary.BigEndian.AppendUint32(nil, uint32(len(message))) //nolint:gosec // small
		data = slices.Concat(data, length, message, length)
	}
	return data
}

func compress(data []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(data) // to memory
	_ = w.Close()
	return out.Bytes()
}

// open writes the files of a log, which are given by the suffixes of their names.
func open(t *testing.T, cfg Config, files map[string][]byte) *Log {
	t.Helper()
	cfg.Dir = t.TempDir()
	path, _ := cfg.layout()
	for suffix, data := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path+suffix, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	l, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// content returns the lines, and the causes of losses in angle brackets.
func content(t *testing.T, l *Log, partSize int64) string {
	t.Helper()
	var got []string
	for _, part := range l.Parts(partSize) {
		for e, err := range part {
			loss, isLoss := errors.AsType[*Loss](err)
			switch {
			case isLoss:
				got = append(got, "<"+string(loss.Cause)+">")
			case err != nil:
				t.Fatal(err)
			default:
				got = append(got, string(e.Text))
			}
		}
	}
	return strings.Join(got, " ")
}

// afterCreation is a time at which the files that a test writes already exist.
func afterCreation() time.Time { return time.Now().Add(time.Hour) }

func TestPartsOfAnySizeHaveEachLineAndLossOnce(t *testing.T) {
	for _, driver := range []string{"json-file", "local", "syslog"} {
		lines := func(texts ...string) []byte { return encode(driver, afterCreation(), texts...) }
		torn := lines("torn\n")[:16]
		zeros := make([]byte, 100)
		for name, c := range map[string]struct {
			files     map[string][]byte
			isRunning bool
			want      string
		}{
			"empty":            {files: map[string][]byte{"": nil}},
			"pieces":           {files: map[string][]byte{"": lines("a\n", "b", "c", "d\n", "e\n", "f")}, want: "a bcd e f"},
			"text as a record": {files: map[string][]byte{"": lines(`{"log":"x"}`+"\n", "b\n")}, want: `{"log":"x"} b`},
			"line across files": {
				files: map[string][]byte{".2.gz": compress(lines("a\n", "b")), ".1": lines("c\n", "d"), ".1.gz": torn, "": lines("e\n")},
				want:  "a bc de",
			},
			"zeros":             {files: map[string][]byte{"": slices.Concat(lines("a\n"), zeros, lines("b\n", "c\n"))}, want: "a <damaged> b c"},
			"zeros in a record": {files: map[string][]byte{"": slices.Concat(lines("a\n"), torn, zeros, lines("b\n"))}, want: "a <damaged> b"},
			"zeros at the end":  {files: map[string][]byte{"": slices.Concat(lines("a\n"), zeros)}, isRunning: true, want: "a <damaged>"},
			"only zeros":        {files: map[string][]byte{"": zeros}, want: "<damaged>"},
			"torn record":       {files: map[string][]byte{"": slices.Concat(torn, lines("a\n"))}, isRunning: true, want: "<damaged> a"},
			"torn end":          {files: map[string][]byte{"": slices.Concat(lines("a\n"), torn)}, want: "a <damaged>"},
			"being written":     {files: map[string][]byte{"": slices.Concat(lines("a\n"), torn)}, isRunning: true, want: "a"},
			"damaged archive":   {files: map[string][]byte{".1.gz": zeros, "": lines("a\n")}, want: "<damaged> a"},
		} {
			l := open(t, Config{Driver: driver, IsRunning: c.isRunning}, c.files)
			for size := int64(1); size < 600; size += 1 + size/20 {
				if got := content(t, l, size); got != c.want {
					t.Errorf("%s, %s, parts of %d bytes: got %q, want %q", driver, name, size, got, c.want)
					break
				}
			}
		}
	}
}

func TestLinesFollowMoreZerosThanABufferHolds(t *testing.T) {
	for _, driver := range []string{"json-file", "local"} {
		for _, zeros := range []int{32<<10 - 3, 3 * maxRecord} {
			l := open(t, Config{Driver: driver}, map[string][]byte{"": append(make([]byte, zeros), encode(driver, afterCreation(), "a\n")...)})
			if got := content(t, l, 1<<20); got != "<damaged> a" {
				t.Errorf("%s, %d zeros: got %q", driver, zeros, got)
			}
		}
	}
}

func TestEntriesHaveTheirTimeStreamAndAttributes(t *testing.T) {
	at := afterCreation()
	for driver, attrs := range map[string]string{"json-file": "env=x,log=a+b", "local": ""} {
		l := open(t, Config{Driver: driver}, map[string][]byte{"": encode(driver, at, "a\n")})
		for e, err := range l.Parts(1 << 20)[0] {
			if err != nil || !e.Time.Equal(at) || !e.Stderr || e.Partial || string(e.Attrs) != attrs {
				t.Errorf("%s: got %+v, %v", driver, e, err)
			}
		}
	}
}

func TestRotationIsReportedIfLinesWereDeleted(t *testing.T) {
	if _, isKnown := open(t, Config{}, map[string][]byte{"": nil}).files[0].createdAt(); !isKnown {
		t.Skip("the file system does not record when a file was created")
	}
	type options = map[string]string
	first := afterCreation()
	later := time.Now() // a file is created for a line that the engine already has
	for name, c := range map[string]struct {
		driver    string
		options   options
		oldest    string
		firstLine time.Time
		want      string
	}{
		"no limit":               {"json-file", nil, "", later, "a"},
		"size alone":             {"json-file", options{"max-size": "1k"}, "", later, "<rotated> a"},
		"size alone, first file": {"json-file", options{"max-size": "1k"}, "", first, "a"},
		"all files":              {"json-file", options{"max-size": "1k", "max-file": "3"}, ".2", later, "<rotated> a"},
		"all files, first file":  {"json-file", options{"max-size": "1k", "max-file": "3"}, ".2", first, "a"},
		"during a rotation":      {"json-file", options{"max-size": "1k", "max-file": "3"}, ".1", later, "<rotated> a"},
		"local, one file":        {"local", options{"max-file": "1"}, "", later, "<rotated> a"},
		"local, some files":      {"local", nil, ".3.gz", later, "a"},
		"local, all files":       {"local", nil, ".4.gz", later, "<possibly rotated> a"},
		"cache, some files":      {"syslog", nil, ".1.gz", later, "a"},
		"cache, all files":       {"syslog", nil, ".4.gz", later, "<possibly rotated> a"},
		"cache with an option":   {"syslog", options{"cache-max-file": "2"}, ".1.gz", later, "<possibly rotated> a"},
	} {
		data := encode(c.driver, c.firstLine, "a\n")
		if strings.HasSuffix(c.oldest, ".gz") {
			data = compress(data)
		}
		files := map[string][]byte{"": nil}
		files[c.oldest] = data
		if got := content(t, open(t, Config{Driver: c.driver, Options: c.options}, files), 1<<20); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestALogWithoutFilesDoesNotExist(t *testing.T) {
	for _, dir := range []string{"", t.TempDir(), filepath.Join(t.TempDir(), "removed")} {
		if _, err := Open(Config{Dir: dir, Driver: "journald"}); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%q: got %v", dir, err)
		}
	}
}
