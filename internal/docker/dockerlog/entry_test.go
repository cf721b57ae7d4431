package dockerlog

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/pkg/stdcopy"
)

const stamp = "2026-12-18T10:00:00.000000000Z "

func frames(stream stdcopy.StdType, texts ...string) string {
	var b bytes.Buffer
	for _, text := range texts {
		_, _ = stdcopy.NewStdWriter(&b, stream).Write([]byte(stamp + text)) // a buffer takes all
	}
	return b.String()
}

func TestEntries(t *testing.T) {
	piece := strings.Repeat("x", 16<<10)
	whole := frames(stdcopy.Stdout, "one\n", "two\n")
	for name, c := range map[string]struct {
		log  string
		tty  bool
		want []string
	}{
		"pieces of a line":   {log: frames(stdcopy.Stdout, "a", "b", "c\n", "d\n"), want: []string{"3 false", "1 false"}},
		"the other stream":   {log: frames(stdcopy.Stdout, "a") + frames(stdcopy.Stderr, "bb\n"), want: []string{"1 true", "2 false"}},
		"no last newline":    {log: frames(stdcopy.Stdout, "a\n", "bb"), want: []string{"1 false", "2 true"}},
		"several lines":      {log: frames(stdcopy.Stdout, "a\nbb\n"), want: []string{"1 false", "2 false"}},
		"an endless line":    {log: frames(stdcopy.Stdout, slices.Repeat([]string{piece}, 17)...), want: []string{"262144 true", "16384 true"}},
		"a terminal":         {log: stamp + piece + stamp + piece + stamp + piece + "\r\n", tty: true, want: []string{"49153 false"}},
		"a lost connection":  {log: whole[:len(whole)-1], want: []string{"3 false", "error"}},
		"only a header":      {log: whole[:HeaderSize], want: []string{"error"}},
		"the engine's error": {log: frames(stdcopy.Systemerr, "broken"), want: []string{"error"}},
	} {
		var got []string
		for e, err := range NewReader(strings.NewReader(c.log), !c.tty, false).Entries() {
			if err != nil {
				got = append(got, "error")
			} else if e.Time.Year() == 2026 {
				got = append(got, fmt.Sprint(len(e.Text), e.Partial))
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
