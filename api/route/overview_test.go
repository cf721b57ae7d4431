package route

import (
	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api/overview"
	"shoal/api/timeline"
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
		"GET /history": {id: "History", summary: "List what has happened to stacks, oldest first", out: timeline.Timeline{}, params: params{
			query("stack", openapi3.NewStringSchema(), "Only this stack."),
			query("since", openapi3.NewStringSchema(), "Start of the range: RFC 3339, a Unix time, or a duration before now such as 1d."),
			query("until", openapi3.NewStringSchema(), "End of the range, in the same forms."),
			query("kind", openapi3.NewStringSchema(), "Only these kinds of entries, separated by commas."),
			query("limit", openapi3.NewIntegerSchema(), "Number of newest entries to list, at most 10000. Defaults to 1000."),
		}},
	}
}
