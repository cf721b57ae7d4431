package route

import (
	"net/http"

	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api/gitspec"
)

func gitOperations() map[string]operation {
	return map[string]operation{
		"GET /git-sources": {id: "GitSourceList", summary: "List Git sources", out: []gitspec.Source{}, params: params{
			query("stack", openapi3.NewArraySchema().WithItems(openapi3.NewStringSchema()), "Stack names. Defaults to all stacks."),
		}},
		"POST /git-sources": {id: "GitSourceCreate", summary: "Keep a stack at a branch", in: gitspec.Create{}, status: http.StatusCreated},
		"GET /git-sources/{name}": {id: "GitSourceInspect", summary: "Inspect the Git source of a stack", out: gitspec.Source{}, params: params{
			query("polled", openapi3.NewDateTimeSchema(), "The time of the last poll. Only the task of the source sends it."),
			query("wait", openapi3.NewBoolSchema(), "Respond when a sync is requested, or after 2 seconds."),
		}},
		"POST /git-sources/{name}":         {id: "GitSourceUpdate", summary: "Change a Git source", in: gitspec.Update{}, out: gitspec.Source{}},
		"DELETE /git-sources/{name}":       {id: "GitSourceDelete", summary: "Remove a Git source, and keep its stack"},
		"POST /git-sources/{name}/rebuild": {id: "GitSourceRebuild", summary: "Have the newest commit built from the newest base images, and deployed"},
		"POST /git-sources/{name}/sync":    {id: "GitSourceSync", summary: "Have the newest commit deployed"},
		"POST /git-sources/{name}/pause":   {id: "GitSourcePause", summary: "Pause a Git source"},
		"POST /git-sources/{name}/resume":  {id: "GitSourceResume", summary: "Resume a Git source"},
		"POST /git-sources/{name}/report":  {id: "GitSourceReport", summary: "Report what the task of a Git source has found", in: gitspec.Report{}},
	}
}
