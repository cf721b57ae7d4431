package client_test

import (
	"context"

	"shoal/api/autoscale"
	"shoal/api/client"
)

func autoscaleRequests(ctx context.Context, c *client.Client) map[string]error {
	return map[string]error{
		"GET /shoal/v1/autoscalers":             errOf(c.ListAutoscalers(ctx)),
		"GET /shoal/v1/autoscalers/web":         errOf(c.InspectAutoscaler(ctx, "web")),
		"POST /shoal/v1/autoscalers/web":        c.SetAutoscaler(ctx, "web", autoscale.Policy{}),
		"DELETE /shoal/v1/autoscalers/web":      c.RemoveAutoscaler(ctx, "web"),
		"POST /shoal/v1/autoscalers/web/pause":  c.PauseAutoscaler(ctx, "web"),
		"POST /shoal/v1/autoscalers/web/resume": c.ResumeAutoscaler(ctx, "web"),
		"GET /shoal/v1/autoscalers/web/history": errOf(c.ScalingHistory(ctx, "web")),
	}
}
