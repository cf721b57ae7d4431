package remote

import (
	"errors"
	"strings"
	"testing"
)

func TestARefusedLoginSaysHowToChooseAKey(t *testing.T) {
	for message, isRefused := range map[string]bool{
		"root@h1: Permission denied (publickey).":               true,
		"Received disconnect: Too many authentication failures": true,
		"ssh: connect to host h1 port 22: Connection refused":   false,
		"ssh: connect to host h1 port 22: Permission denied":    false,
	} {
		cause := errors.New(message)
		err := withLoginAdvice(cause, Destination{Host: "h1"}, Route{})
		if !errors.Is(err, cause) || strings.Contains(err.Error(), "IdentityFile for h1 in ~/.ssh/config") != isRefused {
			t.Errorf("got %v", err)
		}
	}
}
