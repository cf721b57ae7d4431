// Package route lists every HTTP route of the daemon with its verb, its resource
// and the roles that may call it. Package manager/authz enforces the table.
package route

import (
	"slices"
	"strings"
)

// Route is one entry of the table.
type Route struct {
	Pattern  string // for http.ServeMux, without the Docker API version prefix
	Servers  Server
	Verb     Verb
	Resource Resource
	Roles    []Role
}

// Split returns the method and path of the pattern. An empty method matches all methods.
func (r Route) Split() (method, path string) {
	i := strings.IndexByte(r.Pattern, '/')
	return strings.TrimSpace(r.Pattern[:i]), r.Pattern[i:]
}

// Server is a set of components that have handlers.
type Server uint8

// The components. A route of both Node and Leader starts on the node, which may forward it.
const (
	Node       Server = 1 << iota // the daemon that receives the request
	Leader                        // the leader, through any manager
	Engine                        // the Docker Engine that has the container, or else the local one
	NodeRPC                       // any node, called by another node
	ManagerRPC                    // any manager, called by another node
	Join                          // any manager, for nodes without a valid certificate
	Metrics                       // the --metrics-addr listener

	API = Node | Leader | Engine // served on the local socket and over TCP
	RPC = NodeRPC | ManagerRPC
)

// For returns the routes that any of the given components serves.
func For(servers Server) []Route {
	return slices.DeleteFunc(All(), func(r Route) bool { return r.Servers&servers == 0 })
}

// Role is a class of callers.
type Role string

// The roles. Client, Manager and Worker come from certificates.
const (
	Local     Role = "local" // a user of the local socket
	Client    Role = "client"
	Manager   Role = "manager"
	Worker    Role = "worker"
	Anonymous Role = "anonymous" // a caller without a certificate or token

	// The roles of tokens and of certificates with stored rights. An admin of the
	// whole cluster is a Client, and an admin of some stacks a Deployer.
	Viewer     Role = "viewer"
	Deployer   Role = "deployer"
	EngineUser Role = "engine-user" // a deployer with the engine grant
)

// Verb is what a route does to its resource.
type Verb string

// The verbs.
const (
	Get    Verb = "get"
	List   Verb = "list"
	Watch  Verb = "watch"
	Create Verb = "create"
	Update Verb = "update"
	Delete Verb = "delete"
	Exec   Verb = "exec"  // access the processes, files or ports of a container
	Proxy  Verb = "proxy" // pass on any request
	// Impersonate passes on a request for the caller named in its header.
	Impersonate Verb = "impersonate"
)

// Resource is what a route acts on.
type Resource string

// The resources.
const (
	Attachments   Resource = "attachments"
	Audit         Resource = "audit"
	Backups       Resource = "backups"
	Cluster       Resource = "cluster"
	Configs       Resource = "configs"
	Containers    Resource = "containers"
	Credentials   Resource = "credentials"  // certificates, join tokens and keys
	Destinations  Resource = "destinations" // of notifications
	Diagnostics   Resource = "diagnostics"
	DockerEngine  Resource = "engine"
	Events        Resource = "events"
	GitSources    Resource = "gitsources"
	Images        Resource = "images"
	Logins        Resource = "logins"
	Logs          Resource = "logs"
	Networks      Resource = "networks"
	Nodes         Resource = "nodes"
	Profiles      Resource = "profiles"
	Quotas        Resource = "quotas"
	Releases      Resource = "releases"
	StackInputs   Resource = "stackinputs"   // files and the values of variables
	ReleaseValues Resource = "releasevalues" // values and rendered secrets
	Secrets       Resource = "secrets"
	Services      Resource = "services"
	Sessions      Resource = "sessions"
	Stacks        Resource = "stacks"
	System        Resource = "system" // a daemon's version, health and metrics
	Tasks         Resource = "tasks"
	VolumeClasses Resource = "volumeclasses"
	Volumes       Resource = "volumes"
)
