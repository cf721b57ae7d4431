package node

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/docker/docker/api/types/registry"

	"shoal/api/access"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/manager/authz"
	"shoal/manager/plan/rbac"
	"shoal/manager/remote/resolver"
	"shoal/worker"
)

// maxImageRequestBytes has room for far more than the 125 layers that an engine accepts.
const maxImageRequestBytes = 64 << 10

// imageHandler serves a request about this manager's own images, and returns the response.
type imageHandler[T any] func(*worker.Worker, access.Rights, *http.Request) (T, error)

func serveImages[T any](n *Node, handle imageHandler[T]) http.HandlerFunc {
	return n.withManager(func(mgr *manager.Manager, w http.ResponseWriter, r *http.Request) {
		own := n.runningWorker()
		if own == nil {
			httperr.Write(w, apierr.Unavailable("this manager is starting; try again"))
			return
		}
		rights := access.Rights{Role: access.Admin}
		if restricted := authz.CallerOf(r.Context()).Rights; restricted != nil {
			rights = *restricted
		}
		response, err := handle(own, rights, r)
		if err != nil {
			httperr.Write(w, err)
			return
		}
		wire.WriteJSON(w, response)
	})
}

// inspectDistribution resolves a tag with the login that covers the stack in the query, if the caller may deploy that.
// With the parameter resolve, it responds with an imagespec.Resolution.
func (n *Node) inspectDistribution(w http.ResponseWriter, r *http.Request) {
	mgr := n.manager()
	if mgr == nil {
		n.engine.InspectDistribution(w, r)
		return
	}
	stack := r.URL.Query().Get("stack")
	if rights := authz.CallerOf(r.Context()).Rights; rights != nil && !rights.CanDeploy(stack) {
		stack = ""
	}
	name := strings.TrimSuffix(strings.TrimPrefix(r.URL.Path, "/distribution/"), "/json")
	auth := mgr.View().RegistryAuth(stack, name, r.Header.Get(registry.AuthHeader))
	isValid := imagespec.RegistryOf(name) != ""
	if isValid && r.URL.Query().Has("resolve") {
		q := resolver.Query{Image: name, Auth: auth, Running: r.URL.Query()["running"]}
		found := n.resolver.ResolveForStack(r.Context(), mgr.View(), stack, q)
		if found.Failure != nil {
			found.Outdated = mgr.OutdatedServices(r.Context(), stack, name)
		}
		wire.WriteJSON(w, found)
		return
	}
	deploysWithLogin := stack != "" && auth != "" // Docker's clients name no stack, and get the engine's own response
	if !isValid || !deploysWithLogin {
		r = r.Clone(r.Context())
		r.Header.Set(registry.AuthHeader, auth)
		n.engine.InspectDistribution(w, r)
		return
	}
	found, err := n.engine.ResolveImage(r.Context(), name, auth)
	if err != nil {
		httperr.Write(w, pin.MarkRefusedLogin(err))
		return
	}
	wire.WriteJSON(w, found)
}

func (n *Node) offerImage(own *worker.Worker, rights access.Rights, r *http.Request) (stackspec.ImageOfferResponse, error) {
	var offer stackspec.ImageOffer
	if err := json.NewDecoder(io.LimitReader(r.Body, maxImageRequestBytes)).Decode(&offer); err != nil {
		return stackspec.ImageOfferResponse{}, apierr.Invalid("invalid image offer: %v", err)
	}
	response, err := own.OfferImage(r.Context(), rights, offer)
	if err != nil || response.Image == nil {
		return response, err
	}
	return response, n.ownUpload(r.Context(), rights, offer.Stack, *response.Image)
}

func (n *Node) uploadImage(own *worker.Worker, rights access.Rights, r *http.Request) (stackspec.UploadedImage, error) {
	query := r.URL.Query()
	offer := stackspec.ImageOffer{Name: query.Get("name"), Stack: query.Get("stack"), ID: query.Get("id")}
	image, err := own.UploadImage(r.Context(), rights, offer, r.Body)
	if err != nil {
		return image, err
	}
	n.log.Info("image uploaded", "image", image.Name, "caller", authz.CallerOf(r.Context()).String())
	return image, n.ownUpload(r.Context(), rights, offer.Stack, image)
}

// ownUpload lets a stack use what was uploaded for it, even if another stack has the same image.
func (n *Node) ownUpload(ctx context.Context, rights access.Rights, stack string, image stackspec.UploadedImage) error {
	if stack == "" || rbac.HasAllImages(rights) {
		return nil
	}
	mgr := n.manager()
	if mgr == nil {
		return errWorker
	}
	return mgr.OwnImage(ctx, image.ID, stack, []string{image.Name})
}

// checkNotLoaded fails for the name of an image that was loaded on any node.
func (n *Node) checkNotLoaded(ctx context.Context, name string, lookUp func(ref string) error) error {
	mgr := n.manager()
	if mgr == nil {
		return nil
	}
	return mgr.CheckNotLoaded(ctx, name, lookUp)
}

func adoptImage(own *worker.Worker, rights access.Rights, r *http.Request) (image stackspec.UploadedImage, _ error) {
	if !rights.Has(access.Engine) {
		return image, apierr.Denied("this token lacks the grant engine, which builds on a node need")
	}
	if err := json.NewDecoder(io.LimitReader(r.Body, maxImageRequestBytes)).Decode(&image); err != nil {
		return image, apierr.Invalid("invalid image: %v", err)
	}
	return image, own.AdoptImage(r.Context(), image)
}
