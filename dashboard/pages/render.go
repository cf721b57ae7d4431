package pages

import (
	"bytes"
	"context"
	"html/template"
	"net/http"
	"strings"
	"time"
)

const (
	// pageTimeout outlasts a leader election. After it, the page reports the outage.
	pageTimeout = 4 * time.Second
	// fragmentTimeout leaves the leader time to give up on nodes that do not respond.
	fragmentTimeout = 15 * time.Second
	// digestHeader identifies the content that a browser shows, or that a response has.
	digestHeader = "X-Content-Digest"
)

// request is a request of a logged-in user.
type request struct {
	*http.Request
	Session
	// Problems are loaded for pages, but not for fragments and actions.
	Problems  problemList
	composer  Composer       // may be nil
	catalog   Catalog        // may be nil
	variables VariableEditor // may be nil
}

func (p *Pages) newRequest(r *http.Request) request {
	session, _ := sessionOf(r.Context()) // ServeHTTP has checked it
	return request{Request: r, Session: session, composer: p.composer, catalog: p.catalog, variables: p.variables}
}

// name is the reference to the object in the path.
func (r request) name() string { return r.PathValue("name") }

// page is the heading and the content of a page.
type page struct {
	Title   string
	Parents []link
	Badge   badge
	// Problems are those of the page's object.
	Problems problemList
	Tabs     []link
	Actions  []action
	// Template renders Data.
	Template string
	Data     any
	// Script names the scripts that the content needs: "charts", "logs" or "terminal".
	Script string
	// Fixed pages are not polled.
	Fixed bool
}

type link struct {
	Text, URL string
	Current   bool
}

// tabs returns links to base and to the pages below it, whose paths are their names in lower case.
func tabs(r request, base string, names ...string) []link {
	links := []link{{Text: "Overview", URL: base, Current: true}}
	for _, name := range names {
		suffix := "/" + strings.ToLower(name)
		current := strings.HasSuffix(r.Pattern, suffix)
		links[0].Current = links[0].Current && !current
		links = append(links, link{name, base + suffix, current})
	}
	return links
}

type loader func(context.Context, request) (page, error)

// document is a page in the layout.
type document struct {
	page
	Session
	Navigation []navigationItem
	Content    template.HTML
	// Digest is empty if the content is an error.
	Digest string
}

// page serves a whole document, or only its content when htmx polls it.
func (p *Pages) page(load loader) http.HandlerFunc {
	return func(w http.ResponseWriter, httpRequest *http.Request) {
		r := p.newRequest(httpRequest)
		ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
		defer cancel()
		status, shown := http.StatusOK, r.Header.Get(digestHeader)
		r.Problems = loadProblems(ctx, r)
		pg, err := load(ctx, r)
		if err != nil {
			problem := diagnose(r, err)
			if problem.Status >= http.StatusInternalServerError && shown != "" {
				w.Header().Set("HX-Retarget", "#connection") // keeps the last known state on the screen
				p.render(w, problem.Status, "outage", problem)
				return
			}
			status, pg = problem.Status, problem.page()
		}
		doc, err := p.document(r, pg, status)
		w.Header().Set(digestHeader, doc.Digest)
		switch {
		case err != nil:
			p.fail(w, err)
		case r.Header.Get("HX-Request") == "":
			p.render(w, status, "layout", doc)
		case shown != "" && shown == doc.Digest:
			w.WriteHeader(http.StatusNoContent)
		default:
			writeHTML(w, status, []byte(doc.Content))
		}
	}
}

func (p *Pages) document(r request, pg page, status int) (document, error) {
	doc := document{page: pg, Session: r.Session, Navigation: navigation(r)}
	var content bytes.Buffer
	if status == http.StatusOK {
		if err := p.templates.ExecuteTemplate(&content, "heading", pg); err != nil {
			return doc, err
		}
	}
	if err := p.templates.ExecuteTemplate(&content, pg.Template, pg.Data); err != nil {
		return doc, err
	}
	doc.Content = template.HTML(content.String()) //nolint:gosec // html/template has escaped it
	if status == http.StatusOK {
		doc.Digest = digest(content.Bytes())
	}
	return doc, nil
}

// fragment serves a part of a page that is loaded separately.
func fragment[T any](p *Pages, name string, load func(context.Context, request) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), fragmentTimeout)
		defer cancel()
		data, err := load(ctx, p.newRequest(r))
		if err != nil {
			problem := problemOf(err)
			p.render(w, problem.Status, "fragment-problem", problem)
			return
		}
		p.render(w, http.StatusOK, name, data)
	}
}

func (p *Pages) render(w http.ResponseWriter, status int, name string, data any) {
	var body bytes.Buffer
	if err := p.templates.ExecuteTemplate(&body, name, data); err != nil {
		p.fail(w, err)
		return
	}
	writeHTML(w, status, body.Bytes())
}

func (p *Pages) fail(w http.ResponseWriter, err error) {
	p.log.Error("cannot render dashboard page", "err", err)
	http.Error(w, "The page could not be rendered.", http.StatusInternalServerError)
}

func writeHTML(w http.ResponseWriter, status int, body []byte) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store") // one URL serves both a document and its content
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails only if the browser has disconnected
}
