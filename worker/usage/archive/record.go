package archive

import (
	"bytes"
	"strconv"
	"time"

	"shoal/api/usage"
)

// The kinds of records.
const (
	hostRecord  = 'h'
	taskRecord  = 't'
	routeRecord = 'r'
)

// record is a line of a file of figures: KIND UNIXTIME SERVICE NUMBER,... VALUE:COUNT,... ROUTE.
// Records with equal keys are added up, so their order does not matter, and a step may have several.
type record struct {
	recordKey
	usage.StepSums                 // only the part of its kind
	intervals      int64           // in which the service had a sample
	milliCPUs      usage.Histogram // see usage.Profile
}

type recordKey struct {
	kind byte
	unix int64
	usage.RouteKey
}

func (r *record) time() time.Time { return time.Unix(r.unix, 0).UTC() }

// fields returns the numbers of the record's kind in the order of a line, and its histogram. Only append to these lists.
func (r *record) fields(numbers []*int64) ([]*int64, *usage.Histogram) {
	samples := func(s *usage.Samples) []*int64 {
		return append(numbers, &s.Count, &s.MicroCPUs, &s.MemoryKiB, &s.PeakMicroCPUs, &s.PeakMemoryKiB)
	}
	switch r.kind {
	case hostRecord:
		h := &r.Host
		return append(samples(&h.Samples), &h.CPUs, &h.MemoryTotalKiB, &h.DiskUsedKiB, &h.DiskTotalKiB), &r.milliCPUs
	case taskRecord:
		return append(samples(&r.Tasks), &r.intervals), &r.milliCPUs
	}
	return append(numbers, &r.Requests.Count, &r.Requests.Failures, &r.Requests.Held), &r.Requests.Latency
}

func (r *record) add(other *record) {
	r.Host.Add(other.Host)
	r.Tasks.Add(other.Tasks)
	r.Requests.Add(other.Requests)
	r.intervals += other.intervals
	r.milliCPUs.Add(other.milliCPUs)
}

func (r *record) encode() []byte {
	text := append(make([]byte, 0, 128), r.kind, ' ')
	text = strconv.AppendInt(text, r.unix, 10)
	text = append(text, " "+r.ServiceID+" "...)
	numbers, histogram := r.fields(nil)
	for _, n := range numbers {
		text = append(strconv.AppendInt(text, *n, 10), ',')
	}
	text = append(text, ' ')
	for _, pair := range *histogram {
		text = append(strconv.AppendInt(text, pair[0], 10), ':')
		text = append(strconv.AppendInt(text, pair[1], 10), ',')
	}
	return append(text, " "+r.Route...)
}

// decoder reuses its record and its strings, because a week has hundreds of thousands of lines.
type decoder struct {
	record  record
	numbers []*int64
	names   map[string]string
}

func newDecoder() *decoder { return &decoder{names: map[string]string{}} }

// decode returns nil for a kind that it does not know, and for the line of a service that is not wanted.
// The checksum vouches for the syntax. The record is valid until the next call.
func (d *decoder) decode(text []byte, wants func(serviceID string) bool) *record {
	kind := text[0]
	if kind != hostRecord && kind != taskRecord && kind != routeRecord {
		return nil
	}
	nextField(&text)
	unix := nextField(&text)
	serviceID := d.intern(nextField(&text))
	if kind != hostRecord && !wants(serviceID) {
		return nil
	}
	numbers := nextField(&text)
	pairs := nextField(&text)

	r := &d.record
	latency := r.Requests.Latency[:0]
	*r = record{milliCPUs: r.milliCPUs[:0]}
	r.Requests.Latency = latency
	r.recordKey = recordKey{kind: kind, unix: nextNumber(&unix), ServiceID: serviceID, Route: d.intern(text)}
	var histogram *usage.Histogram
	d.numbers, histogram = r.fields(d.numbers[:0])
	for _, n := range d.numbers {
		*n = nextNumber(&numbers)
	}
	for len(pairs) > 0 {
		*histogram = append(*histogram, [2]int64{nextNumber(&pairs), nextNumber(&pairs)})
	}
	return r
}

func (d *decoder) intern(text []byte) string {
	name, found := d.names[string(text)]
	if !found {
		name = string(text)
		d.names[name] = name
	}
	return name
}

func nextField(text *[]byte) (field []byte) {
	field, *text, _ = bytes.Cut(*text, []byte(" "))
	return field
}

// nextNumber consumes digits and the character after them. No number is negative.
func nextNumber(text *[]byte) (n int64) {
	for i, c := range *text {
		if c < '0' || c > '9' {
			*text = (*text)[i+1:]
			return n
		}
		n = 10*n + int64(c-'0')
	}
	*text = nil
	return n
}
