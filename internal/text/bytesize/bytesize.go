// Package bytesize writes sizes as compose files and flags take them.
package bytesize

import "fmt"

// Exact uses the largest unit that loses nothing, as in "512M" or "1000B".
func Exact(bytes int64) string {
	const units = "BKMGT"
	unit := 0
	for ; bytes > 0 && bytes%1024 == 0 && unit < len(units)-1; unit++ {
		bytes /= 1024
	}
	return fmt.Sprintf("%d%c", bytes, units[unit])
}
