package pages

import (
	"context"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/jobspec"
	"shoal/api/overview"
	"shoal/core/specdiff"
)

// maxRecent limits the runs and scaling decisions on a service's page.
const maxRecent = 10

func servicesPage(ctx context.Context, r request) (page, error) {
	o, err := r.Client.Overview(ctx, overview.Query{})
	return page{Title: "Services", Template: "services", Data: serviceList(r, o.Services)}, err
}

func serviceList(r request, services []overview.Service) list[overview.Service] {
	return newList(r, services, func(s overview.Service) []string {
		return []string{s.Name, s.Stack, s.Image, s.Mode, serviceBadge(s).Text}
	})
}

type serviceData struct {
	overview.Service
	Job        bool
	Update     *swarm.UpdateStatus
	Verdict    *api.Verdict
	Facts      []fact
	Tasks      taskTable
	Runs       []jobspec.Run
	Autoscaler *autoscale.Status
	Decisions  []autoscale.Decision
	Revision   uint64
	Charts     chartSection
	// HasContainerFacts means that [loadContainers] has something to show.
	HasContainerFacts bool
}

func servicePage(ctx context.Context, r request) (page, error) {
	o, tasks, err := loadTasks(ctx, r, overview.Query{Service: r.name()})
	if err != nil {
		return page{}, err
	}
	summary := o.Services[0]
	service, _, err := r.Client.InspectService(ctx, summary.ID, swarm.ServiceInspectOptions{})
	if err != nil {
		return page{}, err
	}
	stored, err := r.Client.ServiceRevisions(ctx, summary.ID)
	if err != nil {
		return page{}, err
	}
	back := serviceRollback(stored.Revisions)
	tasks.Terminals = r.Identity.CanDeploy(summary.Stack)
	data := serviceData{Service: summary, Job: isJob(summary), Update: service.UpdateStatus, Facts: serviceFacts(service), Tasks: tasks}
	data.Verdict = service.Verdict
	data.Charts = workloadCharts(r.period(lastHour), "services", summary.Name, "Replicas")
	data.Revision, data.HasContainerFacts = back.From, len(containerFacts(service.Spec, specdiff.Masker{})) > 0
	if data.Job {
		data.Runs, err = r.Client.ListJobRuns(ctx, summary.ID)
		data.Runs = first(data.Runs, maxRecent)
	} else if !service.Spec.Autoscale.IsZero() || service.Spec.Labels[autoscale.Label] != "" {
		err = data.loadAutoscaler(ctx, r)
	}
	pg := serviceHeading(r, summary, "service", data)
	pg.Script, pg.Actions = "charts", serviceActions(r, summary, service, data.Autoscaler)
	pg.Actions = append(pg.Actions, defaultRollback("services", summary.Name, back, len(stored.Revisions), r.Identity.CanDeploy(summary.Stack))...)
	return pg, err
}

func (d *serviceData) loadAutoscaler(ctx context.Context, r request) error {
	status, err := r.Client.InspectAutoscaler(ctx, d.ID)
	if errdefs.IsNotFound(err) {
		return nil // the policy was just removed
	}
	if err != nil {
		return err
	}
	decisions, err := r.Client.ScalingHistory(ctx, d.ID)
	d.Autoscaler, d.Decisions = &status, first(decisions, maxRecent)
	return err
}

// signals describes the inputs of an autoscaler, such as "cpu 93%/70%".
func signals(o autoscale.Observation) string {
	texts := make([]string, len(o.Signals))
	for i, s := range o.Signals {
		texts[i] = s.String()
	}
	return strings.Join(texts, ", ")
}

func serviceHeading(r request, s overview.Service, template string, data any) page {
	parents := []link{{Text: "Services", URL: "/services"}}
	if s.Stack != "" {
		parents = []link{{Text: "Stacks", URL: "/stacks"}, {Text: s.Stack, URL: objectPath("stacks", s.Stack)}}
	}
	return page{
		Title: s.Name, Parents: parents, Badge: serviceBadge(s), Tabs: tabs(r, objectPath("services", s.Name), "Logs", "Failures", "History"),
		Template: template, Data: data, Problems: r.Problems.ofObject(s.ID),
	}
}

func loadServiceSummary(ctx context.Context, r request) (overview.Service, error) {
	o, err := r.Client.Overview(ctx, overview.Query{Service: r.name()})
	if err != nil {
		return overview.Service{}, err
	}
	return o.Services[0], nil
}

type logsData struct {
	Stream, Command string
}

func logsPage(ctx context.Context, r request) (page, error) {
	s, err := loadServiceSummary(ctx, r)
	pg := serviceHeading(r, s, "logs", logsData{objectPath("stream/logs", s.Name), command("service", "logs", "--follow", s.Name)})
	pg.Script = "logs"
	return pg, err
}

func jobsPage(ctx context.Context, r request) (page, error) {
	jobs, err := r.Client.ListJobs(ctx)
	return page{Title: "Jobs", Template: "jobs", Data: newList(r, jobs, func(j jobspec.Job) []string {
		if j.Last == nil {
			return []string{j.Name}
		}
		return []string{j.Name, string(j.Last.State)}
	})}, err
}
