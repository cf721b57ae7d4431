package ca

import (
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/net/pki"
)

// TestForgedTokens: nothing that is near a join token is one.
func TestForgedTokens(t *testing.T) {
	rounds, _ := strconv.Atoi(os.Getenv("SHOAL_ROUNDS"))
	f, other := newFixture(t), newFixture(t)
	late, err := LateToken(f.cluster, pki.RoleManager, time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	own, theirs := f.tokens(t), other.tokens(t)
	genuine := []string{own.Worker, own.Manager, late.Text()}
	for _, text := range genuine {
		if _, err := roleOf(f.cluster, text, time.Now()); err != nil {
			t.Fatalf("a genuine token: %v", err)
		}
	}
	const digits = "0123456789abcdefghijklmnopqrstuvwxyz"
	for i := range max(rounds, 200) {
		text := genuine[i%len(genuine)]
		if i%5 == 0 { // the secret of another cluster behind this one's digest
			at := strings.LastIndexByte(theirs.Manager, '-')
			text = text[:strings.LastIndexByte(text, '-')] + theirs.Manager[at:]
		} else {
			at := rand.IntN(len(text))                                              //nolint:gosec // chance is enough
			text = text[:at] + string(digits[rand.IntN(len(digits))]) + text[at+1:] //nolint:gosec // same
			if text == genuine[i%len(genuine)] {
				continue
			}
		}
		if role, err := roleOf(f.cluster, text, time.Now()); err == nil {
			t.Fatalf("%s lets a %s in", text, role)
		}
	}
}
