package api

import (
	"net/http"
	"time"

	"github.com/docker/docker/pkg/namesgenerator"

	"shoal/api"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// RandomName is what a container is called that was given no name: as an engine
// would call it, but known before it is made.
func RandomName() string { return namesgenerator.GetRandomName(1) }

func (a *API) listAttachments(w http.ResponseWriter, r *http.Request, v *state.View) error {
	nodeID := r.URL.Query().Get("node")
	all := v.Attachments()
	if nodeID != "" {
		all = v.AttachmentsOfNode(nodeID)
	}
	return writeList(w, func(yield func(api.Attachment) bool) {
		for at := range all {
			if !yield(query.PresentAttachment(at, v.Network(at.NetworkID))) {
				return
			}
		}
	})
}

func (a *API) attach(w http.ResponseWriter, r *http.Request, request api.AttachRequest, body []byte) error {
	if err := validate.CheckAttach(request); err != nil {
		return err
	}
	attachmentID, now := id.New(), time.Now().UTC()
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		at, n, err := control.PlanAttach(v, attachmentID, request)
		if err != nil {
			return nil, outcome{}, err
		}
		shown := query.PresentAttachment(at, n)
		shown.CreatedAt = now
		answer, err := encode(shown)
		return []state.Change{state.Put(at)}, outcome{http.StatusCreated, answer}, err
	})
}

func (a *API) detach(w http.ResponseWriter, r *http.Request) error {
	ref, nodeID := r.PathValue("id"), r.URL.Query().Get("node")
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := control.PlanDetach(v, ref, nodeID)
		return changes, outcome{status: http.StatusOK}, err
	})
}
