package route

import (
	"net/http"

	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api/jobspec"
)

func jobOperations() map[string]operation {
	return map[string]operation{
		"GET /jobs":                 {id: "JobList", summary: "List jobs with their schedules", out: []jobspec.Job{}},
		"GET /jobs/{id}/runs":       {id: "JobRunList", summary: "List the runs of a job, newest first", out: []jobspec.Run{}},
		"GET /jobs/{id}/runs/{run}": {id: "JobRunInspect", summary: "Inspect a run", out: jobspec.Run{}},
		"POST /jobs/{id}/runs":      {id: "JobRunCreate", summary: "Run a job now", out: jobspec.Run{}, status: http.StatusCreated},
		"POST /jobs/{id}/pause":     {id: "JobPause", summary: "Pause the schedule of a job"},
		"POST /jobs/{id}/resume":    {id: "JobResume", summary: "Resume the schedule of a job"},
		"POST /jobs/{id}/stop": {id: "JobStop", summary: "Stop runs of a job", params: params{
			query("run", openapi3.NewStringSchema(), "ID or ID prefix. Defaults to all active runs."),
		}},
	}
}
