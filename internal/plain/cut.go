package plain

// Cut shortens a line to a number of characters, the last of which is then an ellipsis.
func Cut(line string, width int) string {
	if runes := []rune(line); len(runes) > width {
		return string(runes[:max(width-1, 0)]) + "…"
	}
	return line
}
