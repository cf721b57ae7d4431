package usage

import (
	"net/http"
	"time"

	"shoal/api/usage"
	"shoal/internal/apierr"
	"shoal/internal/httperr"
	"shoal/internal/wire"
)

// ServeHTTP serves the calls below usage.Path.
func (s *Sampler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch now := time.Now(); r.URL.Path {
	case usage.ReportPath:
		wire.WriteJSON(w, s.Report())
	case usage.SummaryPath:
		wire.WriteJSON(w, usage.Summary{Tasks: s.store.current(now), Services: s.store.profiles(now), Host: s.host()})
	case usage.HistoryPath:
		wire.WriteJSON(w, s.store.history(r.URL.Query().Get("service"), now))
	default:
		httperr.Write(w, apierr.NotFound("call", r.URL.Path))
	}
}
