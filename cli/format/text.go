package format

import (
	"fmt"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/core/specdiff"
	"shoal/internal/text/natural"
)

// TruncateID is the first 12 characters.
func TruncateID(id string) string {
	const short = 12
	if len(id) > short {
		return id[:short]
	}
	return id
}

// Title is Docker's way to print a state: "running" as "Running".
func Title(s string) string {
	if len(s) < 2 {
		return strings.ToLower(s)
	}
	return strings.ToUpper(s[:1]) + strings.ToLower(s[1:])
}

// Ago is "2 minutes ago".
func Ago(t, now time.Time) string {
	return strings.ToLower(units.HumanDuration(now.Sub(t))) + " ago"
}

// Image is an image reference without its digest, where it has a tag too.
func Image(image string) string { return specdiff.Image(image) }

// NaturalLess orders web2 before web10.
func NaturalLess(a, b string) bool { return natural.Compare(a, b) < 0 }

// Quote is `"text"`, or nothing for nothing.
func Quote(s string) string {
	if s == "" {
		return ""
	}
	return fmt.Sprintf(`"%s"`, s)
}
