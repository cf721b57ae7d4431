package stackspec

import "shoal/api"

// OneOffRequest is the body of POST /shoal/v1/services/{id}/run.
type OneOffRequest struct {
	api.OneOffRequest
	// Undeployed defines the service, if the stack does not have it. The service is not created.
	Undeployed *Undeployed `json:",omitempty"`
}

// Undeployed is a service that the files of a stack have behind a profile.
type Undeployed struct {
	Stack string
	// Spec has that service alone. Of its other objects, those that the service needs and the stack lacks are created.
	Spec Spec
	// ProjectPaths are as in Deploy.
	ProjectPaths []ProjectPath `json:",omitempty"`
}
