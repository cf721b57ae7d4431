package doctor

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// probingNodes also serves the reports of the nodes' own probes.
type probingNodes struct {
	*countedNodes

	report  func(addr string) assignment.PathReport
	retests atomic.Int32
}

func (p *probingNodes) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != assignment.PathsPath {
		return p.countedNodes.RoundTrip(r)
	}
	if p.answers[r.URL.Host] == nil {
		return nil, io.ErrUnexpectedEOF
	}
	if r.URL.Query().Has(assignment.ParamRetest) {
		p.retests.Add(1)
	}
	text, err := json.Marshal(p.report(r.URL.Host))
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(text))}, err
}

func probingCluster(size int) (*state.View, *probingNodes) {
	v, nodes := largeCluster(size)
	objects := []state.Object{cluster()}
	for n := range v.Nodes() {
		probing := *n
		objects = append(objects, &probing)
	}
	return statetest.View(objects...), &probingNodes{countedNodes: nodes}
}

func TestPathsBetweenGroupsAreReported(t *testing.T) {
	// Of ten nodes, n0000 and n0001 are in the group of the managers.
	const size, first, fifth = 10, "10.0.0.0:2377", "10.0.0.4:2377"
	type reports = map[string]assignment.PathReport
	silentFifth := reports{first: {NoVXLAN: []string{"n0004"}}}
	for name, test := range map[string]struct {
		reports     reports
		from, until time.Duration
		stopped     string
		want        []string
	}{
		"cut just before":  {reports: silentFifth, from: 7 * time.Second, until: time.Hour, want: []string{"host-n0004 to host-n0000"}},
		"a busy node":      {reports: silentFifth, until: probeRounds + time.Second},
		"within one group": {reports: reports{first: {NoVXLAN: []string{"n0001"}}}, until: time.Hour},
		"a stopped node":   {reports: silentFifth, until: time.Hour, stopped: fifth, want: []string{"host-n0004 reachable"}},
		"large packets": {
			reports: reports{first: {NoFullSize: []string{"n0004"}}, fifth: {NoFullSize: []string{"n0000"}}},
			from:    11 * time.Second, until: time.Hour, want: []string{"host-n0004 to host-n0000", "host-n0000 to host-n0004"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, nodes := probingCluster(size)
			delete(nodes.answers, test.stopped)
			began := time.Now()
			nodes.report = func(addr string) assignment.PathReport {
				if elapsed := time.Since(began); elapsed < test.from || elapsed > test.until {
					return assignment.PathReport{}
				}
				return test.reports[addr]
			}
			d, err := Examine(t.Context(), v, &http.Client{Transport: nodes})
			var got []string
			for _, f := range d.Findings {
				if f.Check != "containers" { // these nodes start no probe container
					got = append(got, f.Node+" "+f.Check)
				}
			}
			if err != nil || !slices.Equal(got, test.want) || int(nodes.retests.Load()) != len(nodes.answers) {
				t.Errorf("%s: got %q, want %q; %d retests; error: %v", name, got, test.want, nodes.retests.Load(), err)
			}
		})
	}
}
