package yamlalias

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// repeated has aliases that expand to so many MiB.
func repeated(mib int) string {
	return "a: [&a " + strings.Repeat("x", 1<<16) + strings.Repeat(", *a", 16*mib) + "]\n"
}

func TestCheck(t *testing.T) {
	doubling := "a0: &a0 []\n"
	for i := range 100 {
		doubling += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for name, c := range map[string]struct {
		text string
		want error
	}{
		"at the limit":        {repeated(8), nil},
		"above the limit":     {repeated(9), ErrTooLarge},
		"several documents":   {repeated(5) + "---\n" + repeated(5), ErrTooLarge},
		"doubling":            {doubling, ErrTooLarge},
		"circular":            {"a: &a [*a]", nil},
		"keys":                {"a: &a " + strings.Repeat("x", 1<<20) + "\nb:\n" + strings.Repeat("- *a : 1\n", 9), ErrTooLarge},
		"large without alias": {"a: &a x\nb: *a\nc: " + strings.Repeat("x", MaxBytes), nil},
		"syntax error":        {"a: &a [*a", nil},
	} {
		if err := Check(c.text); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestBudgetIsSharedByFiles(t *testing.T) {
	var b Budget
	if err := b.Spend(repeated(5)); err != nil {
		t.Fatal(err)
	}
	if err := b.Spend(repeated(5)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("the second file: got %v", err)
	}
}
