package release

import (
	"cmp"
	"slices"
	"strconv"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// startHistory begins a release. It replaces one that was only kept for its volumes.
func (p *Planner) startHistory() {
	if p.release != nil {
		p.deleteContents(p.release.History)
	}
	p.release = &state.Release{Name: p.Name, NextRevision: 1}
}

func (p *Planner) deleteContents(revisions []appspec.Revision) {
	for _, r := range revisions {
		p.add(state.Delete(state.KindReleaseContent, state.RevisionKey(p.Name, r.Number)))
	}
}

// addRevision completes r, and stores it with its content as the next revision.
func (p *Planner) addRevision(c *appspec.Content, r appspec.Revision) {
	r.Number, r.Chart, r.UpdatedAt = p.release.NextRevision, c.Chart, p.now
	if r.RollbackTo != 0 {
		r.Description = cmp.Or(r.Description, "Rollback to "+strconv.FormatUint(r.RollbackTo, 10))
	}
	if restored := p.revision(r.RollbackTo); restored != nil {
		r.Commit = restored.Commit
	}
	r.Author, r.SameAs = cmp.Or(p.Author, stackspec.Automatic), p.firstWith(&c.Spec)
	p.release.History = append(p.release.History, r)
	p.release.NextRevision++
	p.release.Volumes = nil
	p.add(state.Put(&state.ReleaseContent{Release: p.Name, Number: r.Number, Content: *c}))
}

// firstWith returns the first revision that had this spec, or 0.
func (p *Planner) firstWith(spec *stackspec.Spec) uint64 {
	for _, r := range p.release.History {
		if state.SameJSON(&p.content(r.Number).Spec, spec) {
			return cmp.Or(r.SameAs, r.Number)
		}
	}
	return 0
}

// revision returns an entry of the history, or nil.
func (p *Planner) revision(number uint64) *appspec.Revision {
	for i := range p.release.History {
		if p.release.History[i].Number == number {
			return &p.release.History[i]
		}
	}
	return nil
}

func (p *Planner) latest() *appspec.Revision { return &p.release.History[len(p.release.History)-1] }

// supersede ends the term of the deployed revision, and gives the latest one its final status.
func (p *Planner) supersede(status appspec.Status, description string) {
	for i := range p.release.History {
		if r := &p.release.History[i]; r.Status == appspec.Deployed || r.Status == appspec.Uninstalled {
			r.Status = appspec.Superseded
		}
	}
	latest := p.latest()
	latest.Status, latest.Description, latest.UpdatedAt = status, description, p.now
}

// pruneHistory drops old revisions. It keeps the revisions that are in use, the target of a
// rollback and the one with the newest snapshot, whatever the limit is.
func (p *Planner) pruneHistory() {
	limit := cmp.Or(p.release.HistoryMax, appspec.DefaultHistoryMax)
	deployed := slices.IndexFunc(p.release.History, func(r appspec.Revision) bool { return r.Status == appspec.Deployed })
	previous := appspec.RollbackTarget(p.release.History[:deployed+1], false)
	withData := appspec.RollbackTarget(Present(p.v, p.release).History, true)
	var kept []appspec.Revision
	for i, r := range p.release.History {
		isRecent := len(p.release.History)-i <= limit
		isInUse := r.Status == appspec.Deployed || r.Number == p.release.Applied
		isTarget := r.Number == withData || r.Number == previous && limit > 1
		if isRecent || isInUse || isTarget {
			kept = append(kept, r)
			continue
		}
		if r.Snapshot != nil { // only 1.2.0 has stored these, and they do not expire
			p.removeSnapshots(r.Snapshot)
		}
		p.deleteContents([]appspec.Revision{r})
	}
	p.release.History = kept
}

// forgetIfUnused deletes an uninstalled release when its last volume and backup are gone. Until then,
// a reinstall needs the passwords that the data was created with.
func (p *Planner) forgetIfUnused() {
	r := p.release
	if r.Latest().Status != appspec.Uninstalled || r.KeepHistory {
		return
	}
	for _, name := range r.Volumes {
		for range p.v.VolumesNamed(name) { // also in the trash
			return
		}
	}
	if binding.HasBackup(p.v, func(name string) bool { return slices.Contains(r.Volumes, name) }) {
		return
	}
	p.deleteContents(r.History)
	p.deleted = true
}

func revisionNotFound(release string, number uint64) error {
	return apierr.NotFound("revision", strconv.FormatUint(number, 10)+" of release "+release)
}
