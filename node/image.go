package node

import (
	"net/http"

	"github.com/distribution/reference"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/httperr"
	"shoal/internal/wire"
	"shoal/manager"
	"shoal/manager/authz"
	"shoal/raftstore/state"
	"shoal/worker/engine"
)

// uploadImage stores a client's image in this node's engine, where other nodes find it by its ID.
func (n *Node) uploadImage(mgr *manager.Manager, w http.ResponseWriter, r *http.Request) {
	if !mgr.View().HasLevel(state.LevelImageUpload) {
		httperr.Write(w, apierr.Precondition("the cluster does not accept image uploads yet: upgrade all managers and run 'shoal cluster finalize'"))
		return
	}
	image, err := n.loadImage(r)
	if err != nil {
		httperr.Write(w, err)
		return
	}
	n.log.Info("image uploaded", "image", image.Name, "caller", authz.CallerOf(r.Context()).String())
	wire.WriteJSON(w, image)
}

func (n *Node) loadImage(r *http.Request) (image stackspec.UploadedImage, err error) {
	name := r.URL.Query().Get("name")
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return image, apierr.Invalid("invalid name %q, expected an image name such as shop-web: %v", name, err)
	}
	e, err := engine.New(engine.Config{Host: n.cfg.Engine})
	if err != nil {
		return image, err
	}
	defer func() { _ = e.Close() }() // only idle connections are left
	image.ID, err = e.LoadNew(r.Context(), r.Body)
	if err != nil {
		return image, err
	}
	image.Name = reference.FamiliarName(named) + ":" + stackspec.UploadTag(image.ID)
	return image, e.Tag(r.Context(), image.ID, image.Name)
}
