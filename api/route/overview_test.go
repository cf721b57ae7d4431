package route

import (
	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api/overview"
)

func overviewOperations() map[string]operation {
	return map[string]operation{
		"GET /overview": {id: "Overview", summary: "Summarize nodes and services, with one page of tasks", out: overview.Overview{}, params: params{
			query("service", openapi3.NewStringSchema(), "Only this service and its tasks."),
			query("stack", openapi3.NewStringSchema(), "Only the services of this stack and their tasks."),
			query("node", openapi3.NewStringSchema(), "Only this node and its tasks."),
			query("offset", openapi3.NewIntegerSchema(), "Number of tasks to skip."),
			query("limit", openapi3.NewIntegerSchema(), "Number of tasks to list, at most 1000. Defaults to none."),
		}},
	}
}
