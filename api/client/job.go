package client

import (
	"context"
	"net/http"
	"net/url"

	"shoal/api/jobspec"
)

// ListJobs returns the replicated and global jobs, with or without a schedule.
func (c *Client) ListJobs(ctx context.Context) ([]jobspec.Job, error) {
	return get[[]jobspec.Job](ctx, c, prefix+"/jobs")
}

// ListJobRuns returns the runs of a job, newest first.
func (c *Client) ListJobRuns(ctx context.Context, job string) ([]jobspec.Run, error) {
	return get[[]jobspec.Run](ctx, c, objectPath("jobs", job)+"/runs")
}

// InspectJobRun returns one run of a job. Read its logs with TaskLogs.
func (c *Client) InspectJobRun(ctx context.Context, job, run string) (jobspec.Run, error) {
	return get[jobspec.Run](ctx, c, objectPath("jobs", job)+"/runs/"+url.PathEscape(run))
}

// RunJob creates a run now. Use [WithRequestID] to make it safe to retry.
func (c *Client) RunJob(ctx context.Context, job string) (jobspec.Run, error) {
	return post[jobspec.Run](ctx, c, objectPath("jobs", job)+"/runs", struct{}{})
}

// StopJob stops one run of a job, or all active runs if run is empty.
func (c *Client) StopJob(ctx context.Context, job, run string) error {
	return c.call(ctx, http.MethodPost, objectPath("jobs", job)+"/stop"+params{"run": run}.encode(), nil, nil, nil)
}

// PauseJob pauses the schedule of a job. Active runs continue.
func (c *Client) PauseJob(ctx context.Context, job string) error {
	return c.call(ctx, http.MethodPost, objectPath("jobs", job)+"/pause", nil, nil, nil)
}

// ResumeJob resumes the schedule of a job from now.
func (c *Client) ResumeJob(ctx context.Context, job string) error {
	return c.call(ctx, http.MethodPost, objectPath("jobs", job)+"/resume", nil, nil, nil)
}
