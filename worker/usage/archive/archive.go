// Package archive keeps a week of a node's figures, and of its failed and slow requests, on its disk.
// It holds none of them in memory: a query reads the files of its range.
package archive

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"shoal/api/usage"
	"shoal/internal/host/durable"
)

const (
	maxFigureBytes  = 256 << 20
	maxRequestBytes = 128 << 20
	// keptHours includes the hour that has just begun.
	keptHours = int(usage.Week/time.Hour) + 1
	// maxQueries is how many read files at a time.
	maxQueries = 2
)

var errLowDisk = errors.New("the disk is nearly full")

// Config configures an Archive.
type Config struct {
	Dir string // must exist
	// HasRoom reports whether the disk has space to spare. Without it, nothing is added.
	HasRoom func() bool
	Log     *slog.Logger // slog.Default()
}

// Archive is safe for concurrent use.
type Archive struct {
	cfg               Config
	figures, requests *hourDir
	// thinningBytes is the size of the request log from which its oldest files are thinned.
	thinningBytes int64
	queries       chan struct{}
	failure       atomic.Pointer[error] // of the last write
	lastFailure   durable.Stamp
}

// New touches no file. Call Maintain before anything is added.
func New(cfg Config) *Archive {
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	return &Archive{
		cfg: cfg, queries: make(chan struct{}, maxQueries), thinningBytes: maxRequestBytes * 3 / 4,
		figures:     newHourDir(filepath.Join(cfg.Dir, "figures"), maxFigureBytes),
		requests:    newHourDir(filepath.Join(cfg.Dir, "requests"), maxRequestBytes),
		lastFailure: durable.Stamp(filepath.Join(cfg.Dir, "unrecorded")),
	}
}

// Interval is what a node has measured during one usage.Resolution.
type Interval struct {
	Start time.Time
	Host  usage.HostSums
	Tasks map[string][]usage.Amount // by service ID
}

// AddInterval stores the measurements, if it can.
func (a *Archive) AddInterval(in Interval) {
	var lines hourLines
	for serviceID, tasks := range in.Tasks {
		r := record{kind: taskRecord, unix: in.Start.Unix(), ServiceID: serviceID, intervals: 1}
		for _, used := range tasks {
			r.Tasks.Add(usage.OneSample(used))
			r.milliCPUs.Observe(CPUBucket(used.NanoCPUs), 1)
		}
		lines.Add(r.encode())
	}
	host := record{kind: hostRecord, unix: in.Start.Unix(), Host: in.Host}
	lines.Add(host.encode())
	a.append(a.figures, in.Start, lines, "")
}

// CPUBucket returns thousandths of a CPU, rounded up to two significant digits.
func CPUBucket(nanoCPUs int64) int64 {
	step := int64(1e6)
	for nanoCPUs > 100*step {
		step *= 10
	}
	return (nanoCPUs + step - 1) / step * step / 1e6
}

// AddBatch stores the parts of a proxy's batch that it has not stored before, if it can.
func (a *Archive) AddBatch(b usage.Batch) {
	figures := linesByHour{}
	for _, m := range b.Minutes {
		key := recordKey{kind: routeRecord, unix: m.Time.Unix(), RouteKey: m.RouteKey}
		r := record{recordKey: key, Requests: m.RequestSums}
		figures.add(m.Time, r.encode())
	}
	requests := linesByHour{}
	for _, r := range b.Requests {
		requests.add(r.Time, encodeRequest(r))
	}
	a.appendOnce(a.figures, figures, b)
	a.appendOnce(a.requests, requests, b)
}

// encodeRequest begins with the service's ID, so that a query need not parse the requests of others.
func encodeRequest(r usage.LoggedRequest) []byte {
	text, _ := json.Marshal(r) // fails only for a time after the year 9999, which the proxy could not have sent
	return append([]byte(r.ServiceID+" "), text...)
}

type linesByHour map[time.Time]hourLines

func (l linesByHour) add(at time.Time, text []byte) {
	hour := at.UTC().Truncate(time.Hour)
	lines := l[hour]
	lines.Add(text)
	l[hour] = lines
}

func (a *Archive) appendOnce(dir *hourDir, content linesByHour, b usage.Batch) {
	for hour, lines := range content {
		if !b.Repeated || !dir.HasBatch(hour, b.ID) {
			a.append(dir, hour, lines, b.ID)
		}
	}
}

// append logs only the first of a series of failures. Queries report them.
func (a *Archive) append(dir *hourDir, at time.Time, lines hourLines, batchID string) {
	err := errLowDisk
	if a.cfg.HasRoom() {
		err = dir.Append(at, lines, batchID)
	}
	if err == nil {
		a.failure.Store(nil)
		return
	}
	stampErr := a.lastFailure.Advance(time.Now())
	if a.failure.Swap(&err) == nil {
		a.cfg.Log.Warn("cannot keep the history of usage and requests", "dir", a.cfg.Dir, "error", errors.Join(err, stampErr))
	}
}

func (a *Archive) warnings(since time.Time, isIntact bool) (warnings []string) {
	if err := a.failure.Load(); err != nil {
		warnings = append(warnings, fmt.Sprint("nothing is being recorded: ", *err))
	} else if last := a.lastFailure.Time(); last.After(since) {
		warnings = append(warnings, "figures and requests from before "+last.Format(time.RFC3339)+
			" may be missing, because the disk was nearly full or could not be written")
	}
	if !isIntact {
		warnings = append(warnings, "a file of this range is damaged; showing what can be read")
	}
	return warnings
}
