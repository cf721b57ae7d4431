package stored

import "path"

// Response is a list of the API whose response a fixture has, from a feature level on.
type Response struct {
	Level int
	Path  string
}

// Responses returns those that are recorded.
func Responses() []Response {
	return []Response{
		{1, "/swarm"},
		{1, "/nodes"},
		{1, "/services"},
		{1, "/tasks"},
		{1, "/secrets"},
		{1, "/configs"},
		{1, "/shoal/v1/secrets/password/versions"},
		{1, "/shoal/v1/stacks/shop/revisions"},
		{1, "/shoal/v1/audit"},
		{LevelVolumes, "/shoal/v1/volumes"},
		{LevelVolumes, "/shoal/v1/jobs/report/runs"},
	}
}

// File returns the name of the response in the directory expected.
func (r Response) File() string { return "api/" + path.Base(r.Path) + ".json" }
