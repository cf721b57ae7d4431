package assignment

import (
	"slices"
	"strings"
)

// AddsLinuxCapability reports whether the capabilities that a container adds include one such as "NET_ADMIN".
func AddsLinuxCapability(added []string, name string) bool {
	return slices.ContainsFunc(added, func(c string) bool {
		c = strings.TrimPrefix(strings.ToUpper(c), "CAP_")
		return c == name || c == "ALL"
	})
}
