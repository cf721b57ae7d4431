package archive

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)

func add(t *testing.T, d *hourDir, at time.Time, texts ...string) {
	t.Helper()
	var lines hourLines
	for _, text := range texts {
		lines.Add([]byte(text))
	}
	if err := d.Append(at, lines, ""); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, d *hourDir, at time.Time) (texts []string, isIntact bool) {
	t.Helper()
	f, err := d.Open(at)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	isIntact = f.Read(func(text []byte) { texts = append(texts, string(text)) })
	return texts, isIntact
}

func TestDamageCostsOnlyItsLines(t *testing.T) {
	for name, damage := range map[string]func(string) string{
		"truncated": func(content string) string { return content[:len(content)-3] },
		"changed":   func(content string) string { return strings.Replace(content, "second", "secund", 1) },
		"zeros":     func(content string) string { return content[:len(content)-3] + strings.Repeat("\x00", 3*maxLineBytes) },
	} {
		d := newHourDir(filepath.Join(t.TempDir(), "new"), 1<<20)
		add(t, d, noon, "first", "second")
		if texts, isIntact := read(t, d, noon); len(texts) != 2 || !isIntact {
			t.Fatalf("before the damage: %q, %v", texts, isIntact)
		}
		content, _ := os.ReadFile(d.pathOf(noon))
		if err := os.WriteFile(d.pathOf(noon), []byte(damage(string(content))), 0o600); err != nil {
			t.Fatal(err)
		}
		add(t, d, noon, "third")
		if texts, isIntact := read(t, d, noon); !slices.Equal(texts, []string{"first", "third"}) || isIntact {
			t.Errorf("%s: %q, intact: %v", name, texts, isIntact)
		}
	}
}

func TestOldestFilesGiveWayAtTheSizeLimit(t *testing.T) {
	d := newHourDir(t.TempDir(), 1000)
	for i := range 20 {
		add(t, d, noon.Add(time.Duration(i)*time.Hour), strings.Repeat("x", 289))
	}
	if hours := d.Hours(); len(hours) != 3 || !hours[0].Equal(noon.Add(17*time.Hour)) || d.Bytes() > 1000 {
		t.Errorf("%d bytes in %v", d.Bytes(), hours)
	}
}

func TestClockJumpsExpireNothing(t *testing.T) {
	d := newHourDir(t.TempDir(), 1<<20)
	for i := range 5 {
		add(t, d, noon.Add(time.Duration(i)*time.Hour), "x")
	}
	for _, now := range []time.Time{noon.AddDate(10, 0, 0), time.Unix(0, 0)} {
		if err := d.Trim(5, now); err != nil || len(d.Hours()) != 5 {
			t.Errorf("at %s: %v, %v", now, d.Hours(), err)
		}
	}
	add(t, d, noon.AddDate(10, 0, 0), "x")
	if err := d.Trim(2, noon.Add(4*time.Hour)); err != nil || !d.Hours()[0].Equal(noon.Add(3*time.Hour)) {
		t.Errorf("a file from the future must not count: %v, %v", d.Hours(), err)
	}
}
