package limit

import (
	"fmt"
	"time"

	"github.com/docker/go-units"
)

// Row is a limit as operators see it.
type Row struct {
	What   string // is bounded
	Most   string // is let through
	Beyond string // what happens to the rest
	Reason Reason // under which that is counted; empty: it is not
}

// Table lists all limits. docs/reference/limits.md shows it.
func Table() []Row {
	size := func(n int) string { return units.CustomSize("%.4g %s", float64(n), 1024, []string{"B", "KiB", "MiB"}) }
	second := func(n, burst int) string { return fmt.Sprintf("%d per second, burst %d", n, burst) }
	answer := func(status int, text string) string { return fmt.Sprintf("%d: %s", status, text) }
	return []Row{
		{"TLS handshake", short(HandshakeTime), "closed", ""},
		{"unauthenticated or joining connections per address", fmt.Sprint(StrangersPerAddress), "closed", ReasonAddress},
		{"unauthenticated or joining connections in total", fmt.Sprint(Strangers), "closed", ReasonStrangers},
		{"failed handshakes per address", fmt.Sprintf("%d per minute", BadHandshakes), "closed until the rate drops", ReasonHandshakes},
		{"remote connections in total", "half of the file descriptor limit", "closed; the rest is reserved for local use", ReasonFiles},
		{"connections per worker or client", fmt.Sprint(ConnectionsPerCaller), "closed", ReasonConnections},
		{"HTTP/2 streams per connection", fmt.Sprint(Streams), "queued; rapid resets close the connection", ""},
		{"idle connection", short(IdleTime), "closed", ""},
		{"request header", size(HeaderBytes) + ", " + short(HeaderTime), "431, or closed", ""},
		{"requests per worker or client", second(Requests, RequestsBurst), "queued for up to " + short(Patience) + ", then " + answer(429, "retry after one second"), ReasonRate},
		{"write requests per client", second(Writes, WritesBurst), "as above", ReasonRate},
		{"concurrent requests with a body per client", fmt.Sprint(Bodies), "as above", ReasonBodies},
		{"cluster API request body", size(Body) + "; a stack or release: " + size(StackBody), answer(413, "reports the limit"), ReasonSize},
		{"secret size, config size", size(Secret) + ", " + size(Config), answer(400, "reports the limit"), ""},
		{"JSON", fmt.Sprintf("%d levels, %d values", JSONDepth, JSONValues), answer(400, "reports the position"), ReasonJSON},
		{"join request", size(JoinBody), answer(413, "reports the limit"), ReasonSize},
		{"invalid join tokens", fmt.Sprintf("%d per minute per address, %d in total", GuessesPerAddress, Guesses), answer(429, "valid tokens are also rejected"), ReasonGuesses},
		{"tasks per service that wait for a node or an address", fmt.Sprint(WaitingTasks), "further tasks are created as these are assigned", ""},
		{"event backlog per subscriber", fmt.Sprint(Events), "the stream ends with an error", ReasonSlow},
		{"stalled event subscriber", short(StalledTime), "closed", ReasonSlow},
		{"task log message", size(LogMessage), "the stream ends with an error; engines split lines at 16 KiB", ""},
		{"worker session message", size(SessionLine), "the session ends", ""},
		{"gossip streams", fmt.Sprintf("%d, %s each", GossipStreams, size(GossipBytes)), "closed, see `shoal_gossip_refused_streams_total`", ""},
	}
}

// short is a duration without the zeros that it ends in.
func short(d time.Duration) string {
	if d%time.Minute == 0 {
		return fmt.Sprintf("%d min", d/time.Minute)
	}
	return fmt.Sprintf("%d s", d/time.Second)
}
