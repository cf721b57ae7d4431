package appspec

import (
	"strings"

	"shoal/internal/redact"
)

// Hidden replaces a sensitive value.
const Hidden = "(hidden)"

// Mask returns a replacer that hides sensitive values, also when they are quoted,
// URL-encoded or base64-encoded, and each line of those that have several.
func Mask(sensitive ...string) *strings.Replacer { return redact.Replacer(Hidden, sensitive...) }
