// Package spelling finds the name that a mistyped word was meant to be.
package spelling

import "strings"

// Fold removes the differences in case and word separators.
func Fold(word string) string {
	return strings.ReplaceAll(strings.ReplaceAll(strings.ToLower(word), "-", ""), "_", "")
}

// Resembles reports whether word is name, a typo of it, or name with another ending, as "routing" is for "route".
func Resembles(word, name string) bool {
	const minStem, maxEnding, lettersPerTypo = 4, 4, 4
	word = Fold(word)
	name = Fold(name)
	stem := strings.TrimSuffix(name, "e")
	ending, hasStem := strings.CutPrefix(word, stem)
	isInflected := hasStem && len(stem) >= minStem && len(ending) <= maxEnding
	return isInflected || Distance(word, name) <= max(1, len(name)/lettersPerTypo)
}

// Closest returns the names that word resembles most, in their order.
func Closest(word string, names []string) (closest []string) {
	least := 0
	for _, name := range names {
		switch d := Distance(Fold(word), Fold(name)); {
		case !Resembles(word, name):
		case closest == nil || d < least:
			least = d
			closest = []string{name}
		case d == least:
			closest = append(closest, name)
		}
	}
	return closest
}

// Distance counts the letters to add, drop or change to get from a to b; two
// that changed places count as one.
func Distance(a, b string) int {
	const most = 80 // no key is longer
	if len(a) > most || len(b) > most {
		return most
	}
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			change := 1
			if a[i-1] == b[j-1] {
				change = 0
			}
			rows[i][j] = min(rows[i-1][j]+1, rows[i][j-1]+1, rows[i-1][j-1]+change)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				rows[i][j] = min(rows[i][j], rows[i-2][j-2]+1)
			}
		}
	}
	return rows[len(a)][len(b)]
}
