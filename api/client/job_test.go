package client_test

import (
	"context"

	"shoal/api/client"
)

func jobRequests(ctx context.Context, c *client.Client) map[string]error {
	return map[string]error{
		"GET /shoal/v1/jobs":                     errOf(c.ListJobs(ctx)),
		"GET /shoal/v1/jobs/report/runs":         errOf(c.ListJobRuns(ctx, "report")),
		"GET /shoal/v1/jobs/report/runs/r1":      errOf(c.InspectJobRun(ctx, "report", "r1")),
		"POST /shoal/v1/jobs/report/runs":        errOf(c.RunJob(ctx, "report")),
		"POST /shoal/v1/jobs/report/stop?run=r1": c.StopJob(ctx, "report", "r1"),
		"POST /shoal/v1/jobs/report/pause":       c.PauseJob(ctx, "report"),
		"POST /shoal/v1/jobs/report/resume":      c.ResumeJob(ctx, "report"),
	}
}
