package dashboard

import (
	"fmt"
	"mime"
	"net/http"
	"time"

	"shoal/api/tasklog"
	"shoal/internal/net/httperr"
)

// downloadLogs responds with all lines of a range as a text file. Its last lines say so if it is incomplete.
func downloadLogs(w http.ResponseWriter, r *http.Request, user *session, q tasklog.Query) {
	q.Follow = false
	q.Tail = nil
	file := r.PathValue("stack") + r.PathValue("service") + ".log"
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": file}))
	control := http.NewResponseController(w)
	write := func(text string) error {
		_ = control.SetWriteDeadline(time.Now().Add(writeTimeout)) // supported by HTTP/1 and HTTP/2
		_, err := fmt.Fprintln(w, text)
		return err
	}
	isEmpty := true
	var missing []string
	onLine := func(line tasklog.Line) error {
		isEmpty = false
		shown := newLogLine(line)
		return write(shown.Time.UTC().Format(tasklog.TimeLayout) + " " + shown.Task + " | " + shown.Text)
	}
	onGap := func(gap tasklog.Gap) { missing = append(missing, gap.Describe(time.UTC)) }
	err := user.client.ReadLogs(r.Context(), q, onLine, onGap)
	if err != nil && isEmpty {
		w.Header().Del("Content-Disposition")
		http.Error(w, errorText(err), httperr.Status(err))
		return
	}
	if err != nil {
		missing = append(missing, errorText(err))
	}
	for _, reason := range missing {
		_ = write("This log is incomplete: " + reason) // the browser may have gone
	}
}
