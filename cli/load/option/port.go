package option

import (
	"fmt"
	"strconv"
)

// PortNumber parses a port other than 0.
func PortNumber(text string) (uint16, error) {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return 0, fmt.Errorf("invalid port %q: must be 1 to 65535", text)
	}
	return uint16(port), nil
}
