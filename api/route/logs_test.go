package route

import (
	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api/tasklog"
)

func logOperations() map[string]operation {
	str := openapi3.NewStringSchema()
	return map[string]operation{
		"GET /logs": {id: "Logs", summary: "Read or search the logs of a stack, service or task in the order of time", out: text, params: params{
			query("stack", str, "Name of a stack. Specify exactly one of stack, service and task."),
			query("service", str, "Name or ID of a service, optionally with .SLOT or .SLOT.TASK."),
			query("task", str, "Name or ID of a task."),
			query("since", str, "Start of the range: a time, or a duration such as 3d. Includes removed tasks."),
			query("until", str, "End of the range."),
			query("grep", openapi3.NewStringSchema().WithMaxLength(tasklog.MaxPattern), "A regular expression in Go's syntax. Includes removed tasks."),
			query("revision", openapi3.NewIntegerSchema().WithMin(1), "Revision of the service. Includes removed tasks."),
			query("container", str, "Name of an init container or a sidecar, or main."),
			query("tail", openapi3.NewIntegerSchema().WithMin(0), "Number of matching lines from the end of each container's log."),
			query("follow", openapi3.NewBoolSchema(), "Continue with new lines and new tasks."),
		}},
		"DELETE /logs": {id: "LogsDelete", summary: "Delete the saved logs of a stack that was removed", out: tasklog.Deleted{}, params: params{
			query("stack", str, "Name of the stack."),
			query("created-at", openapi3.NewDateTimeSchema(), "Its CreatedAt. Required unless an admin deletes the logs of all stacks that had this name."),
		}},
	}
}
