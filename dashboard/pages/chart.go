package pages

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/autoscale"
	"shoal/api/timeline"
	"shoal/api/usage"
	"shoal/internal/net/httperr"
)

// chartSection is the place of the charts on a page.
type chartSection struct {
	Source string
	// Logs is the page that a click on a chart opens; "": none.
	Logs    string
	Period  period
	Figures []figure
}

// figure is one chart. Series names it in charts.js, which shows it only if the data has its group.
type figure struct{ Series, Group, Title string }

func trafficFigures() []figure {
	return []figure{{"requests", "traffic", "Requests"}, {"errors", "traffic", "Errors"}, {"latency", "traffic", "p95 latency"}}
}

func taskFigures(countTitle string) []figure {
	return []figure{{"cpus", "tasks", "CPU"}, {"memory", "tasks", "Memory"}, {"replicas", "tasks", countTitle}}
}

// workloadCharts are those of a stack or a service.
func workloadCharts(p period, collection, name, countTitle string) chartSection {
	return chartSection{
		Source: objectPath(collection, name, "chart") + p.Query(), Logs: objectPath(collection, name, "logs"), Period: p,
		Figures: append(trafficFigures(), taskFigures(countTitle)...),
	}
}

func nodeCharts(p period, id string) chartSection {
	host := []figure{{"hostCPU", "host", "Host CPU"}, {"hostMemory", "host", "Host memory"}, {"disk", "host", "Fullest disk"}}
	tasks := []figure{{"cpus", "tasks", "CPU of tasks"}, {"memory", "tasks", "Memory of tasks"}, {"replicas", "tasks", "Tasks"}}
	return chartSection{Source: objectPath("nodes", id, "chart") + p.Query(), Period: p, Figures: append(host, tasks...)}
}

// chart is the data that charts.js draws. Times are Unix seconds.
type chart struct {
	Groups []string `json:"groups"`
	Step   int64    `json:"step"`
	Points []point  `json:"points"`
	Marks  []mark   `json:"marks"`
	Bands  []band   `json:"bands"`
	Note   string   `json:"note"`
}

// point describes one step. It omits what is unknown.
type point struct {
	Time int64 `json:"time"`

	Requests *float64 `json:"requests,omitempty"` // per second
	Errors   *float64 `json:"errors,omitempty"`   // percent
	Latency  *float64 `json:"latency,omitempty"`  // seconds

	CPUs     *float64 `json:"cpus,omitempty"`
	Memory   *int64   `json:"memory,omitempty"`
	Replicas *float64 `json:"replicas,omitempty"`

	HostCPU    *int `json:"hostCPU,omitempty"` // percent, like the other two
	HostMemory *int `json:"hostMemory,omitempty"`
	Disk       *int `json:"disk,omitempty"`
}

// mark is a deploy or a decision of the autoscaler.
type mark struct {
	Time int64  `json:"time"`
	Text string `json:"text"`
}

// band is the duration of a critical problem.
type band struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

func (p *Pages) chart(load func(context.Context, request) (chart, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), fragmentTimeout)
		defer cancel()
		c, err := load(ctx, p.newRequest(r))
		if err != nil {
			problem := problemOf(err)
			httperr.WriteStatus(w, problem.Status, fmt.Errorf("%s: %s", problem.Title, problem.Detail))
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(c) // fails only if the browser has disconnected
	}
}

// loadChart asks for the finest step that the nodes have, so that a short outage stays visible in a long range.
func loadChart(ctx context.Context, r request, q usage.Query) (chart, error) {
	q.Since = r.period(lastHour).since()
	q.Step = usage.FineStep
	figures, err := r.Client.Figures(ctx, q)
	return newChart(figures), err
}

func loadNodeChart(ctx context.Context, r request) (chart, error) {
	c, err := loadChart(ctx, r, usage.Query{Nodes: []string{r.name()}})
	c.Groups = []string{"host", "tasks"}
	return c, err
}

// loadStackChart leaves the usage of a stack with routes to the pages of its services.
func loadStackChart(ctx context.Context, r request) (chart, error) {
	c, err := loadChart(ctx, r, usage.Query{Stack: r.name()})
	if err != nil {
		return c, err
	}
	c.Groups = c.Groups[:1]
	return c, c.addHistory(ctx, r, r.name(), "")
}

func loadServiceChart(ctx context.Context, r request) (chart, error) {
	s, err := loadServiceSummary(ctx, r)
	if err != nil {
		return chart{}, err
	}
	c, err := loadChart(ctx, r, usage.Query{Services: []string{s.ID}})
	if err != nil {
		return c, err
	}
	decisions, err := r.Client.ScalingHistory(ctx, s.ID)
	if err != nil && !errdefs.IsNotFound(err) { // the service has no autoscaler
		return c, err
	}
	c.Marks = scalingMarks(decisions, r.period(lastHour).since())
	if s.Stack == "" {
		return c, nil
	}
	return c, c.addHistory(ctx, r, s.Stack, s.Name)
}

// addHistory marks the deploys of a stack, and its critical problems or those of one service.
func (c *chart) addHistory(ctx context.Context, r request, stack, service string) error {
	kinds := []timeline.Kind{timeline.Deploy, timeline.Rollback, timeline.Problem}
	history, err := r.Client.History(ctx, timeline.Query{Stack: stack, Since: r.period(lastHour).since(), Kinds: kinds})
	for _, e := range history.Entries {
		isOfOtherService := service != "" && e.Service != "" && e.Service != service
		switch {
		case isOfOtherService:
		case e.Kind != timeline.Problem:
			c.Marks = append(c.Marks, mark{e.At.Unix(), markText(e)})
		case e.Severity == timeline.Critical && e.Ongoing:
			c.Bands = append(c.Bands, band{e.At.Unix(), time.Now().Unix()})
		case e.Severity == timeline.Critical:
			c.Bands = append(c.Bands, band{e.At.Unix(), e.End.Unix()})
		}
	}
	slices.SortStableFunc(c.Marks, func(a, b mark) int { return int(b.Time - a.Time) })
	return err
}

func markText(e timeline.Entry) string {
	if e.Revision == 0 {
		return string(e.Kind)
	}
	return fmt.Sprintf("#%d", e.Revision)
}

func newChart(f usage.Figures) chart {
	c := chart{Groups: []string{"tasks"}, Step: int64(f.Step.Seconds()), Points: mapped(f.Points, newPoint)}
	if slices.ContainsFunc(f.Services, func(s usage.ServiceFigures) bool { return s.Requests != nil }) {
		c.Groups = []string{"traffic", "tasks"}
	}
	notes := mapped(first(f.Warnings, maxRecent), sentence)
	if len(f.Missing) > 0 {
		notes = append(notes, missingNodes(f.Missing))
	}
	c.Note = strings.Join(notes, " ")
	return c
}

func missingNodes(missing []usage.MissingNode) string {
	names := mapped(first(missing, maxRecent), func(n usage.MissingNode) string { return n.Name })
	return fmt.Sprintf("No data from %s: %s.", count(len(missing), "node"), strings.Join(names, ", "))
}

func newPoint(p usage.Point) point {
	out := point{Time: p.Time.Unix()}
	if r := p.Requests; r != nil {
		out.Requests = &r.PerSecond
		out.Errors = new(r.ErrorPercent())
		if r.Count > 0 {
			out.Latency = new(r.P95.Seconds())
		}
	}
	if t := p.Tasks; t != nil {
		out.CPUs = new(float64(t.Mean.NanoCPUs) / 1e9)
		out.Memory = &t.Mean.MemoryBytes
		out.Replicas = &t.Replicas
	}
	if h := p.Host; h != nil {
		out.HostCPU = new(percent(h.Mean.NanoCPUs, h.Capacity.NanoCPUs))
		out.HostMemory = new(percent(h.Mean.MemoryBytes, h.Capacity.MemoryBytes))
		out.Disk = new(percent(h.DiskUsed, h.DiskTotal))
	}
	return out
}

// scalingMarks returns the decisions since a time that changed the number of replicas.
func scalingMarks(decisions []autoscale.Decision, since time.Time) []mark {
	var out []mark
	for _, d := range decisions {
		if d.From != d.To && d.Action != autoscale.ActionAdvise && d.At.After(since) {
			out = append(out, mark{d.At.Unix(), fmt.Sprintf("%d → %d", d.From, d.To)})
		}
	}
	return out
}
