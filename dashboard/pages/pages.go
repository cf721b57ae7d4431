// Package pages renders the dashboard's pages and performs their actions. It reaches the
// cluster only through the client of the request's [Session]. Its caller authenticates
// requests, checks CSRF tokens and serves the streams under /stream/.
//
// A browser polls the URL of its page and merges the response into the document. Polling
// needs no state here, and continues unchanged when the leader does. Parts that make the
// leader call other nodes are fragments, which are polled less often.
package pages

import (
	"cmp"
	"context"
	"embed"
	"html/template"
	"log/slog"
	"net/http"

	"github.com/containerd/errdefs"
)

//go:embed templates
var templateFiles embed.FS

// Config configures [Pages]. The zero value is valid.
type Config struct {
	// Log receives rendering errors. nil discards them.
	Log *slog.Logger
	// Composer is optional. Without it, definitions and differences are shown as fields of the API.
	Composer Composer
	// Variables is optional. Without it, an edit of variables updates only the service.
	Variables VariableEditor
	// Catalog is optional. It deploys with its own client, which must be that of every session.
	Catalog Catalog
}

// Pages is the handler of all pages and actions.
type Pages struct {
	log       *slog.Logger
	templates *template.Template
	composer  Composer
	variables VariableEditor
	catalog   Catalog
	mux       *http.ServeMux
}

// New parses the embedded templates.
func New(c Config) *Pages {
	p := &Pages{
		log:       cmp.Or(c.Log, slog.New(slog.DiscardHandler)),
		templates: template.Must(template.New("").Funcs(templateFuncs()).ParseFS(templateFiles, "templates/*.html")),
		composer:  c.Composer,
		variables: c.Variables,
		catalog:   c.Catalog,
		mux:       http.NewServeMux(),
	}
	p.addPages()
	p.addFragments()
	p.addActions()
	if c.Catalog != nil {
		p.addCatalog()
	}
	return p
}

func (p *Pages) addPages() {
	for pattern, load := range map[string]loader{
		"/{$}":                      overviewPage,
		"/stacks":                   stacksPage,
		"/stacks/{name}":            stackPage,
		"/stacks/{name}/history":    stackHistoryPage,
		"/releases":                 releasesPage,
		"/releases/{name}":          releasePage,
		"/releases/{name}/history":  releaseHistoryPage,
		"/services":                 servicesPage,
		"/services/{name}":          servicePage,
		"/services/{name}/history":  serviceHistoryPage,
		"/services/{name}/logs":     logsPage,
		"/services/{name}/failures": serviceFailuresPage,
		"/stacks/{name}/definition": stackDefinitionPage,
		"/stacks/{name}/logs":       stackLogsPage,
		"/stacks/{name}/requests":   stackRequestsPage,
		"/timeline":                 timelinePage,
		"/volumes/{name}/backups":   backupsPage,
		"/secrets":                  secretsPage,
		"/tokens":                   tokensPage,
		"/notifications":            notificationsPage,
		"/failures":                 failuresPage,
		"/tasks/{name}":             taskPage,
		"/tasks/{name}/terminal":    terminalPage,
		"/nodes":                    nodesPage,
		"/nodes/{name}":             nodePage,
		"/volumes":                  volumesPage,
		"/volumes/{name}":           volumePage,
		"/jobs":                     jobsPage,
		"/networks":                 networksPage,
		"/routes":                   routesPage,
		"/events":                   eventsPage,
		"/audit":                    auditPage,
		"/":                         unknownPage,
	} {
		p.mux.Handle("GET "+pattern, p.page(load))
	}
}

func (p *Pages) addFragments() {
	p.mux.Handle("GET /why/{name}", fragment(p, "why", loadWhy))
	p.mux.Handle("GET /applications", fragment(p, "applications", loadApplications))
	p.mux.Handle("GET /services/{name}/addresses", fragment(p, "addresses", loadServiceRoutes))
	p.mux.Handle("GET /volumes/{name}/backup-list", fragment(p, "backup-list", loadBackups))
	p.mux.Handle("GET /health", fragment(p, "findings", loadFindings))
	p.mux.Handle("GET /usage", fragment(p, "usage", loadUsage))
	p.mux.Handle("GET /stacks/{name}/diff", fragment(p, "diff", loadStackDiff))
	p.mux.Handle("GET /stacks/{name}/rollback-plan", fragment(p, "diff", loadRollbackPlan))
	p.mux.Handle("GET /releases/{name}/diff", fragment(p, "diff", loadReleaseDiff))
	p.mux.Handle("GET /services/{name}/diff", fragment(p, "diff", loadServiceDiff))
	p.mux.Handle("GET /services/{name}/containers", fragment(p, "fact-list", loadContainers))
	p.mux.Handle("GET /services/{name}/requests", fragment(p, "requests", loadServiceRequests))
	p.mux.Handle("GET /stacks/{name}/rates", fragment(p, "requests", loadStackRequests))
	p.mux.Handle("GET /stacks/{name}/request-log", fragment(p, "request-log", loadRequestLog))
	p.mux.Handle("GET /stacks/{name}/summary", fragment(p, "stack-summary", loadApplication))
	p.mux.Handle("GET /stacks/{name}/timeline", fragment(p, "timeline", loadTimeline))
	p.mux.Handle("GET /timeline/entries", fragment(p, "timeline", loadTimeline))
	p.mux.Handle("GET /stacks/{name}/chart", p.chart(loadStackChart))
	p.mux.Handle("GET /services/{name}/variables", fragment(p, "variables", loadVariables))
	p.mux.Handle("GET /services/{name}/chart", p.chart(loadServiceChart))
	p.mux.Handle("GET /nodes/{name}/host", fragment(p, "host", loadHost))
	p.mux.Handle("GET /nodes/{name}/drain-effects", fragment(p, "drain-effects", loadDrainEffects))
	p.mux.Handle("GET /repositories", fragment(p, "repositories", loadRepositories))
	p.mux.Handle("GET /nodes/{name}/chart", p.chart(loadNodeChart))
}

func (p *Pages) addActions() {
	for pattern, perform := range map[string]performer{
		"/stacks/{name}/rollback":   rollBackStack,
		"/stacks/{name}/promote":    promoteStack,
		"/stacks/{name}/abort":      abortStack,
		"/releases/{name}/rollback": rollBackRelease,
		"/services/{name}/scale":    scaleService,
		"/services/{name}/restart":  restartService,
		"/services/{name}/rollback": rollBackService,
		"/services/{name}/promote":  promoteService,
		"/services/{name}/abort":    abortService,
		"/services/{name}/run":      runJob,
		"/nodes/{name}/drain":       drainNode,
		"/nodes/{name}/activate":    activateNode,
		"/volumes/{name}/snapshot":  snapshotVolume,

		"/services/{name}/edit":          editService,
		"/stacks/{name}/start":           startStack,
		"/stacks/{name}/stop":            confirmed(stopStack),
		"/stacks/{name}/clone":           cloneStack,
		"/stacks/{name}/refresh":         confirmed(refreshClone),
		"/sources":                       addSource,
		"/stacks/{name}/sync":            syncStack,
		"/stacks/{name}/remove":          confirmed(removeStack),
		"/stacks/{name}/uninstall":       confirmed(uninstallRelease),
		"/routes/{name}/maintenance-on":  confirmed(startMaintenance),
		"/routes/{name}/maintenance-off": endMaintenance,
		"/volumes/{name}/backup":         backUpVolume,
		"/volumes/{name}/drill":          drillVolume,
		"/volumes/{name}/restore":        confirmed(restoreVolume),
		"/secrets":                       createSecret,
		"/secrets/{name}/set":            confirmed(setSecret),
		"/secrets/{name}/remove":         confirmed(removeSecret),
		"/tokens":                        createToken,
		"/tokens/{name}/revoke":          confirmed(revokeToken),
		"/notifications":                 addDestination,
		"/notifications/{name}/test":     testDestination,
		"/notifications/{name}/remove":   confirmed(removeDestination),
	} {
		p.mux.Handle("POST "+pattern, p.action(perform))
	}
}

// ServeHTTP serves a request whose context has a [Session].
func (p *Pages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, ok := sessionOf(r.Context()); !ok {
		http.Error(w, "not logged in", http.StatusUnauthorized)
		return
	}
	p.mux.ServeHTTP(w, r)
}

// LoginForm is the state of the login page.
type LoginForm struct {
	Error string
	// Local replaces the token field with advice to open the link that `shoal ui` printed.
	Local bool
	// Ended says that the browser's session is no longer valid.
	Ended bool
	// Next is the page to open after the login. If it is empty, the URL's fragment is used.
	Next string
	// Continue replaces the form with a page that opens this path, after a login with a provider.
	Continue string
}

// Login renders the login page, whose form posts the fields "token" and "next" to /login.
func (p *Pages) Login(w http.ResponseWriter, status int, form LoginForm) {
	p.LoginWithProviders(w, status, form, nil)
}

// LoginWithProviders is Login with a link to /login/provider/NAME for each provider.
func (p *Pages) LoginWithProviders(w http.ResponseWriter, status int, form LoginForm, providers []string) {
	p.render(w, status, "login", struct {
		LoginForm
		Providers []string
	}{form, providers})
}

func unknownPage(_ context.Context, r request) (page, error) {
	return page{}, errdefs.ErrNotFound.WithMessage("there is no page at " + r.URL.Path)
}
