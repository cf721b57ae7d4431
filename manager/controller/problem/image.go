package problem

import (
	"cmp"
	"strings"
	"time"

	"shoal/manager/controller/imageupdate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// tagGrace outlasts the outages and the rate limits of registries. The services keep running meanwhile.
const tagGrace = 24 * time.Hour

func failingTags(f facts) (found []condition) {
	for record := range f.view.FollowedTags() {
		failure := cmp.Or(record.CheckFailure, record.UpdateFailure)
		if failure.Error == "" {
			continue
		}
		c := ofStack(record.Stack, "tag/"+record.Key())
		c.summary = "stack " + record.Stack + " does not get the updates of image " + record.Image
		c.cause = failure.Error
		c.fix = "shoal image ls " + record.Stack + " # checks again"
		c.since = failure.Since
		c.grace = tagGrace
		found = append(found, c)
	}
	return found
}

func availableImages(f facts) (found []condition) {
	for record := range f.view.FollowedTags() {
		news := imageupdate.NewsOf(f.view, record, f.now)
		if news.AvailableAt.IsZero() {
			continue
		}
		c := ofStack(record.Stack, "tag-moved/"+record.Key())
		c.summary = "a new image " + record.Image + " is available for " + strings.Join(query.Bounded(news.Services), ", ")
		c.cause = "it waits for " + cmp.Or(news.WaitsFor, "its turn")
		c.fix = updateCommand(f.view, record, news.HasDatabase)
		c.at = news.AvailableAt
		c.notice = true
		found = append(found, c)
	}
	return found
}

func updateCommand(v *state.View, record *state.FollowedTag, hasDatabase bool) string {
	source := v.GitSource(record.Stack)
	pull := ""
	if record.IsBase || hasDatabase {
		pull = "--pull "
	}
	switch {
	case source != nil && (!record.IsBase || source.Spec.Builds()):
		return "shoal git sync " + pull + record.Stack
	case query.Deref(v.Release(record.Stack)).OwnsStack:
		advice := " # then upgrade the release with its chart"
		if hasDatabase {
			advice += " and --pull"
		}
		return "shoal app status " + record.Stack + advice
	}
	return "shoal deploy " + pull + record.Stack + " # in the directory of its files"
}

func updatedImages(f facts) (found []condition) {
	for record := range f.view.FollowedTags() {
		news := imageupdate.NewsOf(f.view, record, f.now)
		if news.UpdatedAt.IsZero() {
			continue
		}
		c := ofStack(record.Stack, "tag-updated/"+record.Key())
		c.summary = "the new image " + record.Image + " was deployed to " + strings.Join(query.Bounded(news.Services), ", ")
		c.cause = "its tag has moved to " + record.Tried
		c.fix = "shoal history " + record.Stack
		c.at = news.UpdatedAt
		c.notice = true
		found = append(found, c)
	}
	return found
}
