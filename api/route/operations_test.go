package route

import (
	"maps"
	"net/http"

	"github.com/docker/docker/api/types/swarm"
	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api"
	"shoal/api/imagespec"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// operation documents a /shoal/v1 route. A body is a value of its JSON type, or a mediaType.
type operation struct {
	id, summary string
	in, out     any
	status      int // of success; default 200
	params      params
}

type (
	mediaType string
	params    []*openapi3.Parameter
)

const (
	text   mediaType = "text/plain"
	binary mediaType = "application/octet-stream"
)

func query(name string, schema *openapi3.Schema, description string) *openapi3.Parameter {
	return openapi3.NewQueryParameter(name).WithSchema(schema).WithDescription(description)
}

// operations returns the documentation by pattern, without the /shoal/v1 prefix.
func operations() map[string]operation {
	str, positive := openapi3.NewStringSchema(), openapi3.NewIntegerSchema().WithMin(1)
	to := query("to", positive, "Revision number. Defaults to the previous revision.")
	node := query("node", str, "Consider only attachments of the node with this ID.")
	seconds := query("seconds", positive, "Duration of the recording.")
	all := map[string]operation{
		"GET /version":   {id: "Version", summary: "Show the daemon's version and cluster membership", out: api.Version{}},
		"GET /healthz":   {id: "Healthz", summary: "Check that the daemon responds", out: text},
		"GET /livez":     {id: "Livez", summary: "Check that the daemon is not deadlocked", out: text},
		"GET /readyz":    {id: "Readyz", summary: "Check that the node is a working cluster member", out: text},
		"GET /metrics":   {id: "Metrics", summary: "Get Prometheus metrics", out: text},
		"GET /status":    {id: "Status", summary: "Show node and cluster health, without contacting the leader", out: []api.Finding{}},
		"GET /preflight": {id: "Preflight", summary: "Check the host against the cluster's ports and subnets", out: []api.Finding{}},
		"GET /doctor":    {id: "Doctor", summary: "Check all nodes and the connectivity between them", out: api.Diagnosis{}},
		"GET /why/{id}":  {id: "Why", summary: "Explain the state of a service, task or node", out: api.Why{}},
		"GET /routes":    {id: "RouteList", summary: "List HTTP routes and the proxies", out: ingress.Status{}},

		"POST /routes/{id}/maintenance":   {id: "HostMaintenanceStart", summary: "Make the routes of a host respond with 503", in: ingress.Maintenance{}},
		"DELETE /routes/{id}/maintenance": {id: "HostMaintenanceEnd", summary: "End the maintenance of a host"},

		"GET /route-settings":       {id: "RouteSettings", summary: "Get the settings for routes", out: ingress.StoredSettings{}},
		"POST /route-settings/plan": {id: "RouteSettingsPlan", summary: "Preview other settings for routes", in: ingress.StoredSettings{}, out: ingress.SettingsPlan{}},
		"POST /route-settings":      {id: "RouteSettingsUpdate", summary: "Replace the settings for routes", in: ingress.StoredSettings{}},
		"POST /services/{id}/check-update": {
			id: "ServiceUpdateCheck", summary: "Check an update of a service without applying it", in: api.ServiceSpec{}, out: swarm.ServiceUpdateResponse{},
			params: params{query("version", positive, "The version of the service that the spec is based on.")},
		},
		"GET /why/{id}/connection": {
			id: "WhyConnection", summary: "Explain whether a service or an address may connect to a service", out: api.Why{},
			params: params{query("to", str, "SERVICE:PORT[/PROTOCOL] or ADDRESS:PORT[/PROTOCOL].")},
		},
		"GET /audit": {id: "AuditList", summary: "List recent changes, oldest first", out: []api.Audit{}, params: params{query("last", positive, "Number of records. Defaults to 100.")}},

		"GET /debug/profile":   {id: "DebugCPU", summary: "Record a CPU profile", out: binary, params: params{seconds}},
		"GET /debug/trace":     {id: "DebugTrace", summary: "Record an execution trace", out: binary, params: params{seconds}},
		"GET /debug/{profile}": {id: "DebugProfile", summary: "Get a Go profile, such as heap or goroutine", out: binary, params: params{seconds}},

		"GET /features":      {id: "FeaturesInspect", summary: "Show the feature level and the managers' versions", out: api.Features{}},
		"POST /features":     {id: "FeaturesFinalize", summary: "Finalize an upgrade", out: api.Features{}},
		"POST /certificates": {id: "CertificateCreate", summary: "Sign the client certificate of an admin", in: api.ClientRequest{}, out: api.ClientResponse{}},
		"GET /join-token/{role}": {id: "JoinTokenCreate", summary: "Create a temporary join token for a worker or manager", out: api.JoinToken{}, params: params{
			query("expires", str, "Lifetime, such as 24h.").WithRequired(true),
		}},
		"GET /backup":     {id: "Backup", summary: "Download an encrypted backup", out: binary},
		"GET /backup/key": {id: "BackupKey", summary: "Get the key that decrypts backups", out: ""},
		"POST /recover":   {id: "Recover", summary: "Make this node the only manager and return its ID", out: ""},
		"POST /images/upload": {
			id: "ImageUpload", summary: "Store an image archive on this manager", in: binary, out: stackspec.UploadedImage{},
			params: params{
				query("name", str, "Name of the image. Its tag is replaced by one that follows from the image's ID."),
				query("stack", str, "Stack that the image is for. Its deployers may leave out the image's layers in later uploads."),
				query("id", str, "ID of the image on the client's engine, by which a later offer finds it."),
			},
		},
		"POST /images/build": {
			id: "ImageBuildOnNode", in: binary, out: imagespec.BuildEvent{},
			summary: "Build an image on a node: send a line with imagespec.BuildRequest and a tar archive, and get an event on each line",
		},
		"GET /image-tags": {id: "ImageTagList", summary: "Compare the images of services with their registries", out: []imagespec.Tag{}, params: params{
			query("stack", openapi3.NewArraySchema().WithItems(str), "Stack names. Defaults to all services."),
		}},
		"POST /images/offer": {
			id: "ImageOffer", summary: "Ask what this manager lacks of an image", in: stackspec.ImageOffer{}, out: stackspec.ImageOfferResponse{},
		},
		"POST /images/adopt": {
			id: "ImageAdopt", summary: "Let an image that was built on this manager expire", in: stackspec.UploadedImage{}, out: stackspec.UploadedImage{},
		},
		"POST /restore": {id: "Restore", summary: "Restore a backup on this node and return its ID", in: binary, out: "", params: params{
			openapi3.NewHeaderParameter(api.BackupKeyHeader).WithSchema(str).WithDescription("Key of the backup.").WithRequired(true),
			query("listenAddr", str, "Listen address of the node."),
			query("advertiseAddr", str, "Advertised address of the node."),
		}},

		"GET /services/{id}/revisions":  {id: "ServiceRevisions", summary: "List the revisions of a service", out: api.Revisions{}},
		"POST /services/{id}/rollback":  {id: "ServiceRollback", summary: "Roll a service back", out: api.UpdateResponse{}, params: params{to}},
		"POST /services/{id}/run":       {id: "OneOffCreate", summary: "Prepare a one-off task of a service", in: stackspec.OneOffRequest{}, out: api.OneOff{}},
		"POST /services/{id}/heartbeat": {id: "OneOffRenew", summary: "Start a one-off task or keep it alive", in: api.OneOffHeartbeat{}, out: api.OneOff{}},
		"POST /services/{id}/pause":     {id: "ServicePause", summary: "Pause an update", out: api.UpdateResponse{}},
		"POST /services/{id}/resume":    {id: "ServiceResume", summary: "Resume a paused update", out: api.UpdateResponse{}},
		"POST /services/{id}/abort":     {id: "ServiceAbort", summary: "Abort an update", out: api.UpdateResponse{}},
		"POST /services/{id}/rebalance": {id: "ServiceRebalance", summary: "Start rebalancing a service", out: api.Balance{}},
		"POST /services/{id}/promote": {id: "ServicePromote", summary: "Promote an update", out: api.UpdateResponse{}, params: params{
			query("full", openapi3.NewBoolSchema(), "Skip all remaining steps of a canary."),
		}},
		"GET /nodes/{id}/maintenance":  {id: "NodeInspectMaintenance", summary: "Show what a reboot would stop", out: api.Maintenance{}},
		"POST /nodes/{id}/maintenance": {id: "NodeStartMaintenance", summary: "Move the tasks that can run on other nodes"},
		"GET /services/{id}/missing-images": {
			id: "ServiceListMissingImages", summary: "List the built images of a service's revisions that no node has", out: []api.MissingImage{},
		},
		"GET /stacks/{name}/registries": {id: "StackRegistryList", summary: "List the registries whose logins cover a stack", out: []string{}},
		"GET /stacks/{name}/missing-images": {
			id: "StackListMissingImages", summary: "List the built images of a stack's revisions that no node has", out: []api.MissingImage{},
		},
		"GET /nodes/{id}/last-image-copies": {
			id: "NodeListLastImageCopies", summary: "List the built images that no other node has", out: []api.BuiltImage{},
		},
		"GET /nodes/{id}/containers/{container}/anonymous-data": {
			id: "NodeListAnonymousData", summary: "List the anonymous volumes in which a container has data", out: []volumespec.AnonymousData{},
		},
		"POST /nodes/{id}/addresses": {
			id: "NodeSetAddresses", summary: "Change the addresses of a node", in: api.NodeAddresses{}, out: api.NodeAddressesResponse{},
		},
		"POST /nodes/{id}/down-after": {id: "NodeSetDownAfter", summary: "Set when a node is marked down", in: api.NodeDownAfter{}},
		"POST /nodes/{id}/taints": {id: "NodeSetTaints", summary: "Replace the taints of a node", in: api.NodeTaints{}, params: params{
			query("version", positive, "Version of the node that was inspected.").WithRequired(true),
		}},
		"GET /rebalance": {id: "RebalancePreview", summary: "Preview rebalancing", out: []api.Balance{}, params: params{
			query("service", openapi3.NewArraySchema().WithItems(str), "Service names or IDs. Defaults to all replicated services."),
		}},

		"GET /stacks":         {id: "StackList", summary: "List stacks", out: []stackspec.Stack{}},
		"GET /stacks/{name}":  {id: "StackInspect", summary: "Inspect a stack", out: stackspec.Stack{}},
		"POST /stacks/{name}": {id: "StackDeploy", summary: "Deploy a stack or preview the deployment", in: stackspec.Deploy{}, out: stackspec.Plan{}},
		"DELETE /stacks/{name}": {id: "StackRemove", summary: "Start removing a stack", status: http.StatusAccepted, params: params{
			query("volumes", openapi3.NewBoolSchema(), "Also move the stack's volumes to the trash."),
		}},
		"GET /stacks/{name}/variables": {id: "StackVariables", summary: "List the variables of a stack, without their values", out: []stackspec.Variable{}},
		"GET /stacks/{name}/inputs":    {id: "StackInputs", summary: "Read the files and variables that a stack was deployed from", out: stackspec.StoredInputs{}},
		"GET /stacks/{name}/volumes":   {id: "StackVolumes", summary: "List the volumes that a stack defines", out: []stackspec.Volume{}},
		"GET /stacks/{name}/revisions": {id: "StackRevisions", summary: "List the revisions of a stack, newest first", out: []stackspec.Revision{}},
		"POST /stacks/{name}/abort":    {id: "StackAbort", summary: "Abort the updates of a stack", out: stackspec.Stack{}},
		"POST /stacks/{name}/stop":     {id: "StackStop", summary: "Stop the tasks and schedules of a stack", out: stackspec.Stack{}},
		"POST /stacks/{name}/start":    {id: "StackStart", summary: "Start a stopped stack", out: stackspec.Stack{}},
		"POST /stacks/{name}/clone":    {id: "StackClone", summary: "Make a stack a confined copy of another, with its data", in: stackspec.CloneRequest{}, out: stackspec.Plan{}},
		"POST /stacks/{name}/open": {id: "StackOpen", summary: "Open the outbound network of a clone", out: stackspec.OpenResult{}, params: params{
			query("plan", openapi3.NewBoolSchema(), "Only return what would change."),
		}},
		"GET /stacks/{name}/rehearsals":         {id: "RehearsalList", summary: "List the rehearsals of a stack, newest first", out: []stackspec.Rehearsal{}},
		"DELETE /stacks/{name}/rehearsals/{id}": {id: "RehearsalCancel", summary: "End a rehearsal without its deploy"},
		"POST /stacks/{name}/promote": {id: "StackPromote", summary: "Promote the updates of a stack", out: stackspec.Stack{}, params: params{
			query("full", openapi3.NewBoolSchema(), "Skip all remaining steps of a canary."),
		}},
		"POST /stacks/{name}/rollback": {id: "StackRollback", summary: "Roll a stack back", out: stackspec.Plan{}, params: params{
			to, query("plan", openapi3.NewBoolSchema(), "Preview without changing anything."),
			query("rerun-jobs", openapi3.NewBoolSchema(), "Run the jobs that had completed for that revision."),
			query("with-data", openapi3.NewBoolSchema(), "Stop the services, and restore the snapshots that have the data of that revision."),
			query("message", openapi3.NewStringSchema(), "Recorded in the history."),
		}},

		"GET /secrets/{id}/versions": {id: "SecretVersions", summary: "List the versions of a secret", out: []api.ValueVersion{}},
		"POST /secrets/{id}/set":     {id: "SecretSet", summary: "Create a secret version and update its services", in: api.ValueSetRequest{}, out: api.ValueSet{}},
		"GET /configs/{id}/versions": {id: "ConfigVersions", summary: "List the versions of a config", out: []api.ValueVersion{}},
		"POST /configs/{id}/set":     {id: "ConfigSet", summary: "Create a config version and update its services", in: api.ValueSetRequest{}, out: api.ValueSet{}},

		"GET /attachments":         {id: "AttachmentList", summary: "List overlay addresses of standalone containers", out: []api.Attachment{}, params: params{node}},
		"POST /attachments":        {id: "AttachmentCreate", summary: "Allocate an overlay address", in: api.AttachRequest{}, out: api.Attachment{}, status: http.StatusCreated},
		"DELETE /attachments/{id}": {id: "AttachmentRemove", summary: "Release an overlay address", params: params{node}},
		"POST /forward/{container}": {id: "PortForward", summary: "Upgrade the connection to a TCP stream to a container", status: http.StatusSwitchingProtocols, params: params{
			query("port", openapi3.NewIntegerSchema().WithMin(1).WithMax(65535), "Container port.").WithRequired(true),
			openapi3.NewHeaderParameter("Upgrade").WithSchema(openapi3.NewStringSchema().WithEnum("tcp")).WithRequired(true),
		}},
	}
	maps.Copy(all, autoscaleOperations())
	maps.Copy(all, usageOperations())
	maps.Copy(all, logOperations())
	maps.Copy(all, overviewOperations())
	maps.Copy(all, notifyOperations())
	maps.Copy(all, volumeOperations())
	maps.Copy(all, volumeDataOperations())
	maps.Copy(all, jobOperations())
	maps.Copy(all, accessOperations())
	maps.Copy(all, releaseOperations())
	maps.Copy(all, gitOperations())
	return all
}
