package plain

import "strings"

const ellipsis = "…"

// Cut shortens a line to a number of characters, the last of which is then an ellipsis. A width below 1 is no limit.
func Cut(line string, width int) string {
	if runes := []rune(line); width > 0 && len(runes) > width {
		return string(runes[:width-1]) + ellipsis
	}
	return line
}

// CutBytes shortens text to at most limit bytes, including an ellipsis. It splits no character.
func CutBytes(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:max(limit-len(ellipsis), 0)], "") + ellipsis
}
