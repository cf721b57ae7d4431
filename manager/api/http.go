package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/versions"

	"shoal/api"
	"shoal/core/apiversion"
	"shoal/internal/apierr"
	"shoal/internal/limit"
	"shoal/internal/net/httperr"
	"shoal/manager/plan/query"
)

// BodyLimit is how large the body of a request may be.
func BodyLimit(r *http.Request) int64 {
	if strings.HasPrefix(r.URL.Path, "/shoal/v1/stacks/") || strings.HasPrefix(r.URL.Path, "/shoal/v1/releases/") {
		return limit.StackBody
	}
	return limit.Body
}

// TooLarge refuses a body above its limit.
func TooLarge(most int64) error {
	if most == limit.StackBody {
		return apierr.Invalid("the stack is larger than %d bytes, including base64-encoded secrets and configs: split it, or move large files to an image or a volume", most)
	}
	return apierr.Invalid("invalid JSON: the body is larger than %d bytes", most)
}

// SplitVersion takes the version prefix off a path. A version outside of
// MinVersion to MaxVersion is an error, in Docker's words.
func SplitVersion(path string) (version, rest string, err error) {
	head, rest, ok := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	version, isVersion := strings.CutPrefix(head, "v")
	if !ok || !isVersion || !isVersionNumber(version) {
		return "", path, nil
	}
	switch {
	case versions.GreaterThan(version, api.MaxVersion):
		return "", "", apierr.Invalid("client version %s is too new. Maximum supported API version is %s", version, api.MaxVersion)
	case versions.LessThan(version, api.MinVersion):
		return "", "", apierr.Invalid("client version %s is too old. Minimum supported API version is %s, please upgrade your client to a newer version", version, api.MinVersion)
	}
	return version, "/" + rest, nil
}

// Unversioned returns the request without the version prefix of its path, which
// Version tells from then on.
func Unversioned(r *http.Request) (*http.Request, error) {
	version, path, err := SplitVersion(r.URL.Path)
	if err != nil {
		return nil, err
	}
	bare := r.Clone(apiversion.WithVersion(r.Context(), version))
	bare.URL.Path, bare.URL.RawPath = path, ""
	return bare, nil
}

func isVersionNumber(s string) bool {
	dots := 0
	for _, c := range []byte(s) {
		switch {
		case c == '.':
			dots++
		case c < '0' || c > '9':
			return false
		}
	}
	return s != "" && s[0] != '.' && s[len(s)-1] != '.' && dots <= 2
}

// handler answers a request, or returns the error to answer with. It has
// written nothing when it returns one.
type handler func(http.ResponseWriter, *http.Request) error

func (a *API) handle(name string, h handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		rec := &recorder{ResponseWriter: w, status: http.StatusOK}
		err := h(rec, withSent(r))
		LogUnknownFields(a.log, w, r)
		switch {
		case err == nil:
		case gone(r.Context(), err):
			rec.status = 499 // not sent: what proxies log for a client that left
		default:
			httperr.Write(rec, err)
			a.logFailure(name, r, rec.status, err)
		}
		a.metrics.observe(name, rec.status, time.Since(start))
	})
}

// logFailure logs what is not the client's fault. While there is no leader every
// request fails, and whoever has sent them here asks again: one line for each
// would be a flood.
func (a *API) logFailure(name string, r *http.Request, status int, err error) {
	switch {
	case status == http.StatusServiceUnavailable:
		a.log.Debug("failed to send response", "request", name, "path", r.URL.Path, "error", err)
	case status >= http.StatusInternalServerError:
		a.log.Warn("request failed", "request", name, "path", r.URL.Path, "error", err)
	}
}

// recorder remembers the status for the metrics.
type recorder struct {
	http.ResponseWriter
	status int
}

func (w *recorder) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (w *recorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// writeJSON answers with v. It is encoded first, so that an error can still be
// answered with a status of its own.
func writeJSON(w http.ResponseWriter, v any) error {
	body, err := encode(v)
	if err != nil {
		return err
	}
	writeBody(w, http.StatusOK, body)
	return nil
}

func encode(v any) ([]byte, error) {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, err
	}
	return buf.Bytes(), nil
}

// writeBody answers with JSON, or with an empty body.
func writeBody(w http.ResponseWriter, status int, body []byte) {
	if len(body) > 0 {
		w.Header().Set("Content-Type", "application/json")
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client is gone: nobody is left to tell
}

// readJSON decodes the body into v and returns its bytes. An empty body leaves
// v as it is. A field that v does not have is an error on shoal's own routes.
// Docker's routes ignore it, as Docker does, and add a warning.
func readJSON(w http.ResponseWriter, r *http.Request, v any) ([]byte, error) {
	sentOf(r.Context()).body = v
	contentType := r.Header.Get("Content-Type")
	if contentType == "" && r.ContentLength == 0 {
		return nil, nil
	}
	// Engine 20.10 accepts the default type of curl -d. Browsers, which send Origin, may
	// post that type to any site.
	media, _, err := mime.ParseMediaType(contentType)
	curl := media == "application/x-www-form-urlencoded" && r.Header.Get("Origin") == ""
	if err != nil || media != "application/json" && !curl {
		return nil, apierr.Invalid("unsupported Content-Type header (%s): must be 'application/json'", contentType)
	}
	most := BodyLimit(r)
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, most))
	if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
		return nil, TooLarge(most)
	}
	if err != nil {
		return nil, apierr.Invalid("read body: %v", err)
	}
	if r.ContentLength == 0 {
		return nil, nil
	}
	if decodesExactly(body, v) {
		return body, nil
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	strict := strings.HasPrefix(r.URL.Path, "/shoal/")
	if strict {
		dec.DisallowUnknownFields()
	}
	switch err := dec.Decode(v); {
	case errors.Is(err, io.EOF):
		return nil, apierr.Invalid("invalid JSON: got EOF while reading request body")
	case err != nil:
		nameInnermostStruct(err, v)
		return nil, apierr.Invalid("invalid JSON: %v", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, apierr.Invalid("unexpected content after JSON")
	}
	if !strict {
		WarnUnknownFields(w, body, v)
	}
	return body, nil
}

// decodesExactly decodes body into v and reports whether it needs neither an error
// nor a warning. This common case takes one pass instead of four.
func decodesExactly(body []byte, v any) bool {
	if spec, ok := v.(*wireSpec); ok {
		return decodesExactly(body, (*api.ServiceSpec)(spec)) && spec.RegistryAuth == ""
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	return dec.Decode(v) == nil && len(bytes.TrimSpace(body[dec.InputOffset():])) == 0
}

// versionParam reads the version of the object that an update is based on.
func versionParam(r *http.Request, kind string) (uint64, error) {
	raw := r.URL.Query().Get("version")
	version, err := strconv.ParseUint(raw, 10, 64)
	if err != nil {
		return 0, apierr.Invalid("invalid %s version '%s': %v", kind, raw, err)
	}
	return version, nil
}

// boolParam reads a parameter that must be a boolean; left out it is false.
func boolParam(r *http.Request, name string) (bool, error) {
	raw := r.URL.Query().Get(name)
	if raw == "" {
		return false, nil
	}
	value, err := strconv.ParseBool(raw)
	if err != nil {
		return false, apierr.Invalid("invalid value for %s: %s: %v", name, raw, err)
	}
	return value, nil
}

func parseFilters(r *http.Request, accepted ...string) (query.Filter, error) {
	return query.DecodeFilters(r.URL.Query().Get("filters"), accepted...)
}

// looseBool is how the engine reads a flag: anything but a few words for no
// means yes.
func looseBool(r *http.Request, name string) bool {
	switch strings.ToLower(strings.TrimSpace(r.URL.Query().Get(name))) {
	case "", "0", "no", "false", "none":
		return false
	}
	return true
}

// gone reports whether the client went away rather than anything failing.
func gone(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, context.Canceled)
}
