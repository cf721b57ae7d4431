package route

import (
	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api"
	"shoal/api/failure"
	"shoal/api/notify"
)

func notifyOperations() map[string]operation {
	return map[string]operation{
		"GET /problems": {id: "ProblemList", summary: "List what needs a person, also without a leader", out: []api.Problem{}},
		"GET /failures": {id: "FailureList", summary: "List and count recent failures", out: failure.History{}, params: params{
			query("service", openapi3.NewStringSchema(), "Only this service, which may have been removed."),
			query("stack", openapi3.NewStringSchema(), "Only the services and deploys of this stack."),
			query("task", openapi3.NewStringSchema(), "Only the task with this ID."),
			query("limit", openapi3.NewIntegerSchema(), "Number of records to list. Defaults to all."),
			query("logs", openapi3.NewBoolSchema(), "Include the last log lines."),
		}},
		"GET /services/{id}/failure": {id: "ServiceFailure", summary: "Show the task that keeps a service from converging", out: failure.Cause{}, params: params{
			query("since", openapi3.NewDateTimeSchema(), "Only tasks that were created at or after this time."),
		}},
		"GET /destinations":              {id: "DestinationList", summary: "List notification destinations", out: []notify.Destination{}},
		"POST /destinations":             {id: "DestinationCreate", summary: "Test a destination and add it", in: notify.Spec{}},
		"DELETE /destinations/{name}":    {id: "DestinationDelete", summary: "Remove a destination"},
		"POST /destinations/{name}/test": {id: "DestinationTest", summary: "Send a test message"},
	}
}
