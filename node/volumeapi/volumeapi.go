// Package volumeapi serves volume claims as the cluster volumes of Docker's /volumes
// API. Requests for other volumes go to the local engine, also without a leader.
package volumeapi

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/volume"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager/plan/query"
	"shoal/node/engineproxy"
)

const (
	claimsPath  = "/shoal/v1/volume-claims"
	volumesPath = "/shoal/v1/volumes"
	maxBody     = 1 << 20
	// leaderWait bounds how long a missing leader delays a request that may be for the engine.
	leaderWait = time.Second
)

// Engine is the local Docker Engine.
type Engine interface {
	// ServeHTTP uses the engine's own API version, and Original the client's.
	http.Handler
	Original(w http.ResponseWriter, r *http.Request)
}

type server struct {
	*engineproxy.Membership
	engine Engine
}

// Handlers returns the handlers by route pattern. membership returns nil outside a cluster.
func Handlers(engine Engine, membership func() *engineproxy.Membership) map[string]http.HandlerFunc {
	with := func(h func(server, http.ResponseWriter, *http.Request) error) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if m := membership(); m == nil {
				engine.Original(w, r)
			} else if err := h(server{m, engine}, w, r); err != nil {
				httperr.Write(w, err)
			}
		}
	}
	return map[string]http.HandlerFunc{
		"GET /volumes":           with(server.list),
		"POST /volumes/create":   with(server.create),
		"GET /volumes/{name}":    with(server.inspect),
		"PUT /volumes/{name}":    with(server.update),
		"DELETE /volumes/{name}": with(server.remove),
	}
}

// read asks the leader, and reports whether it responded in time.
func (s server) read(r *http.Request, path string, out any) bool {
	ctx, cancel := context.WithTimeout(r.Context(), leaderWait)
	defer cancel()
	err := engineproxy.Call(s.Cluster, r.WithContext(ctx), http.MethodGet, path, "", nil, out)
	return err == nil || errdefs.IsNotFound(err)
}

func noUsage(string) (int64, bool) { return 0, false }

// claims returns all claims, from the local replica if there is no leader.
func (s server) claims(r *http.Request) (claims []volumespec.ClaimStatus) {
	if s.Cluster == nil || s.read(r, claimsPath, &claims) {
		return claims
	}
	view := s.View()
	for c := range view.VolumeClaims() {
		claims = append(claims, query.PresentClaim(view, c, noUsage))
	}
	return claims
}

// find returns the claim that the path names. An ID prefix does not match, because it
// may be the name of one of the engine's volumes.
func (s server) find(r *http.Request) (claim volumespec.ClaimStatus, found bool) {
	ref := r.PathValue("name")
	if s.Cluster != nil && !s.read(r, claimsPath+"/"+ref, &claim) {
		view := s.View()
		if c, err := query.FindClaim(view, ref); err == nil {
			claim = query.PresentClaim(view, c, noUsage)
		}
	}
	return claim, claim.Name == ref || claim.ID == ref
}

// list shows claims in place of the engine's volumes that hold their data.
func (s server) list(w http.ResponseWriter, r *http.Request) error {
	claims := s.claims(r)
	filter, err := filters.FromJSON(r.URL.Query().Get("filters"))
	if len(claims) == 0 || err != nil {
		s.engine.Original(w, r)
		return nil //nolint:nilerr // the engine reports invalid filters
	}
	// This response is the same in all API versions. Using the engine's own lets a client
	// that needs 1.42 for cluster volumes work with an older engine.
	var all volume.ListResponse
	if err := engineproxy.Call(s.engine, r, http.MethodGet, "/volumes", r.URL.RawQuery, nil, &all); err != nil {
		return err
	}
	hidden := map[string]bool{}
	for _, c := range claims {
		hidden[c.Name] = true
		for _, v := range c.Volumes {
			hidden[v.Location.EngineName] = true
		}
	}
	all.Volumes = slices.DeleteFunc(all.Volumes, func(v *volume.Volume) bool { return hidden[v.Name] })
	for _, c := range claims {
		if matches(filter, c) {
			all.Volumes = append(all.Volumes, present(c))
		}
	}
	wire.WriteJSON(w, all)
	return nil
}

// matches never reports a claim as dangling, so that clean-up scripts leave it alone.
func matches(f filters.Args, c volumespec.ClaimStatus) bool {
	dangling, _ := f.GetBoolOrDefault("dangling", false) // the engine has checked it
	return !dangling && f.Match("name", c.Name) && f.ExactMatch("driver", c.Class) && f.MatchKVList("label", c.Labels)
}

func (s server) inspect(w http.ResponseWriter, r *http.Request) error {
	if claim, found := s.find(r); found {
		wire.WriteJSON(w, present(claim))
	} else {
		s.engine.Original(w, r)
	}
	return nil
}

func (s server) create(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody))
	if err != nil {
		return apierr.Invalid("read the volume: %v", err)
	}
	r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body), r.Body))
	var options volume.CreateOptions
	err = json.Unmarshal(body, &options)
	switch {
	case options.ClusterVolumeSpec == nil:
		s.engine.Original(w, r)
		return nil
	case err != nil:
		return apierr.Invalid("invalid JSON: %v", err)
	case s.Cluster == nil:
		s.NotManager(w, r)
		return nil
	case len(options.DriverOpts) > 0:
		return apierr.Invalid(`DriverOpts are not supported for cluster volumes; put them in a class with "shoal volume class create", and pass its name as the driver`)
	}
	created := volumespec.ClaimStatus{Name: options.Name, Labels: options.Labels, Class: options.Driver}
	if err := apply(&created.Claim, options.ClusterVolumeSpec); err != nil {
		return err
	}
	if err := engineproxy.Call(s.Cluster, r, http.MethodPost, claimsPath, "", created.Claim, nil); err != nil {
		return err
	}
	s.read(r, claimsPath+"/"+options.Name, &created) // for its ID; the claim exists even if this fails
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	wire.WriteJSON(w, present(created))
	return nil
}

func (s server) update(w http.ResponseWriter, r *http.Request) error {
	claim, found := s.find(r)
	if !found {
		s.engine.Original(w, r)
		return nil
	}
	version := r.URL.Query().Get("version")
	if n, err := strconv.ParseUint(version, 10, 64); err != nil || n == 0 {
		return apierr.Invalid("invalid volume version %q: use ClusterVolume.Version.Index from an inspection", version)
	}
	var options volume.UpdateOptions
	if err := json.NewDecoder(io.LimitReader(r.Body, maxBody)).Decode(&options); err != nil {
		return apierr.Invalid("invalid JSON: %v", err)
	}
	if options.Spec == nil {
		return apierr.Invalid("Spec is required")
	}
	if err := apply(&claim.Claim, options.Spec); err != nil {
		return err
	}
	return engineproxy.Call(s.Cluster, r, http.MethodPost, claimsPath+"/"+claim.Name, url.Values{"version": {version}}.Encode(), claim.Claim, nil)
}

// remove moves a claim to the trash, or deletes a volume of the engine.
func (s server) remove(w http.ResponseWriter, r *http.Request) (err error) {
	if s.Cluster == nil {
		s.engine.Original(w, r)
		return nil
	}
	if claim, found := s.find(r); found {
		err = engineproxy.Call(s.Cluster, r, http.MethodDelete, volumesPath+"/"+claim.Name, "", nil, nil)
	} else if err = engineproxy.Call(http.HandlerFunc(s.engine.Original), r, r.Method, r.URL.Path, r.URL.RawQuery, nil, nil); err == nil {
		s.forget(r, r.PathValue("name"))
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// forget removes the record of a plain volume that the engine has deleted. Any other
// volume with this name, also one in the trash, has data outside the engine's and stays.
func (s server) forget(r *http.Request, name string) {
	p, err := query.FindVolume(s.View(), name+"@"+s.NodeID)
	if err != nil || p.Claimed || !p.Location.Traits().Plain || p.Location.EngineName != name {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), 2*leaderWait)
	defer cancel()
	// If this fails, for example because a service uses the volume, it is reported as lost.
	_ = engineproxy.Call(s.Cluster, r.WithContext(ctx), http.MethodDelete, volumesPath+"/"+p.ID, "purge=true", nil, nil)
}
