package usage

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"shoal/api/usage"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
)

// ServeHTTP serves the calls below usage.Path.
func (s *Sampler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch now, path := time.Now(), r.URL.Path; {
	case path == usage.ReportPath:
		wire.WriteJSON(w, s.Report())
	case path == usage.SummaryPath:
		wire.WriteJSON(w, usage.Summary{Tasks: s.store.current(now), Services: s.profiles(now), Host: s.host()})
	case path == usage.HistoryPath:
		wire.WriteJSON(w, s.store.history(r.URL.Query().Get("service"), now))
	case path == usage.ArchivePath && s.recorder != nil:
		serveSelection(s.recorder.archive.Figures)(w, r)
	case path == usage.RequestLogPath && s.recorder != nil:
		serveSelection(s.recorder.archive.Requests)(w, r)
	default:
		httperr.Write(w, apierr.NotFound("call", path))
	}
}

func serveSelection[T any](read func(context.Context, usage.Selection) (T, error)) http.HandlerFunc {
	return wire.HandleJSON(func(_ http.ResponseWriter, r *http.Request) (result T, _ error) {
		var selection usage.Selection
		if err := json.Unmarshal([]byte(r.URL.Query().Get("selection")), &selection); err != nil {
			return result, apierr.Invalid("invalid selection: %v", err)
		}
		return read(r.Context(), selection)
	})
}
