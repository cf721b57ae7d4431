// Package pages renders the dashboard's pages and performs their actions. It reaches the
// cluster only through the client of the request's [Session]. Its caller authenticates
// requests, checks CSRF tokens and serves the streams under /stream/.
package pages

import (
	"cmp"
	"embed"
	"html/template"
	"log/slog"
	"net/http"
)

//go:embed templates
var templateFiles embed.FS

// Config configures [Pages]. The zero value is valid.
type Config struct {
	// Log receives rendering errors. nil discards them.
	Log *slog.Logger
}

// Pages is the handler of all pages and actions.
type Pages struct {
	log       *slog.Logger
	templates *template.Template
}

// New parses the embedded templates.
func New(c Config) *Pages {
	return &Pages{
		log:       cmp.Or(c.Log, slog.New(slog.DiscardHandler)),
		templates: template.Must(template.ParseFS(templateFiles, "templates/*.html")),
	}
}

// ServeHTTP serves a request whose context has a [Session].
func (p *Pages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	session, ok := sessionOf(r.Context())
	if !ok {
		http.Error(w, "not logged in", http.StatusUnauthorized)
		return
	}
	p.render(w, http.StatusOK, "layout.html", session)
}

// LoginForm is the state of the login page.
type LoginForm struct {
	Error string
	// Local replaces the token field with advice to open the link that `shoal ui` printed.
	Local bool
}

// Login renders the login page, whose form posts the field "token" to /login.
func (p *Pages) Login(w http.ResponseWriter, status int, form LoginForm) {
	p.render(w, status, "login.html", form)
}

func (p *Pages) render(w http.ResponseWriter, status int, name string, data any) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	if err := p.templates.ExecuteTemplate(w, name, data); err != nil {
		p.log.Error("cannot render page", "template", name, "err", err)
	}
}
