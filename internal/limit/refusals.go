package limit

import (
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Reason says which limit has refused something. It is a label of the metric.
type Reason string

// The reasons there are.
const (
	ReasonAddress     Reason = "address"
	ReasonStrangers   Reason = "strangers"
	ReasonHandshakes  Reason = "handshakes"
	ReasonFiles       Reason = "files"
	ReasonConnections Reason = "connections"
	ReasonRate        Reason = "rate"
	ReasonBodies      Reason = "bodies"
	ReasonSize        Reason = "size"
	ReasonJSON        Reason = "json"
	ReasonGuesses     Reason = "guesses"
	ReasonSlow        Reason = "slow"
)

// Refusals counts what limits refuse, and logs it: a line a minute for each
// reason, since a flood must not fill the log. Nil counts nothing.
type Refusals struct {
	total *prometheus.CounterVec
	log   *slog.Logger

	mu   sync.Mutex
	said map[Reason]time.Time
}

// NewRefusals returns a counter that is known to r.
func NewRefusals(r prometheus.Registerer, log *slog.Logger) (*Refusals, error) {
	c := &Refusals{log: log, said: map[Reason]time.Time{}, total: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "shoal_limit_rejected_total", Help: "Requests and connections rejected by limits, by reason.",
	}, []string{"reason"})}
	for _, row := range Table() {
		if row.Reason != "" {
			c.total.WithLabelValues(string(row.Reason)) // 0 is an answer, too
		}
	}
	return c, r.Register(c.total)
}

// Count notes a refusal of what who has asked for.
func (c *Refusals) Count(reason Reason, who string) {
	if c == nil {
		return
	}
	c.total.WithLabelValues(string(reason)).Inc()
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.Sub(c.said[reason]) > time.Minute {
		c.said[reason] = now
		c.log.Warn("limit exceeded; suppressing repeats for one minute", "reason", string(reason), "by", who)
	}
}
