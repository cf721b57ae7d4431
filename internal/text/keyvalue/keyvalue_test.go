package keyvalue

import (
	"slices"
	"testing"
)

func TestFields(t *testing.T) {
	for text, want := range map[string][]string{
		`a=1,b-c=2`:                          {"a=1", "b-c=2"},
		`"a=1,2",b`:                          {"a=1,2", "b"},
		`query=sum(x{a="1,\"",b="2"}),max=3`: {`query=sum(x{a="1,\"",b="2"})`, "max=3"},
		`exec=sh -c 'a, b c',period=1s`:      {"exec=sh -c 'a, b c'", "period=1s"},
		`a=1,,`:                              {"a=1"},
		``:                                   nil,
	} {
		got, err := Fields(text)
		if !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("Fields(%q) = %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestSplitReportsAnUnclosedBracket(t *testing.T) {
	fields, unclosed := Split("a=1;b=(2,c=3", ",;")
	if !slices.Equal(fields, []string{"a=1", "b=(2", "c=3"}) || unclosed != "b=(2,c=3" {
		t.Errorf("got %q and %q", fields, unclosed)
	}
}
