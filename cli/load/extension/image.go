package extension

import (
	"cmp"

	"shoal/api"
)

// imageUpdate is a mode, or a mapping whose mode is auto by default.
func imageUpdate(p **api.ImageUpdate) Key {
	u := new(*cmp.Or(*p, &api.ImageUpdate{}))
	mode := choice(&u.Mode, string(api.ImageUpdateAuto), string(api.ImageUpdateNotify), string(api.ImageUpdateOff))
	options := mapping(
		key("mode", "Deploy the new image, or send a notice; auto by default", mode),
		key("schedule", "Cron expression; an update starts within an hour after one of its times", text(&u.Schedule)),
		key("tz", "Time zone of the schedule", text(&u.TimeZone)),
		key("min_age", "How long the cluster must have seen the new image", duration(&u.MinAge)),
	)
	t := Type{Kind: "word or mapping", Words: mode.Words, Keys: options.Keys, show: mode.show}
	t.read = func(v Value) {
		switch v.raw.(type) {
		case nil:
			return
		case map[string]any:
			options.read(v)
		default:
			mode.read(v)
		}
		u.Mode = cmp.Or(u.Mode, api.ImageUpdateAuto)
		*p = u
	}
	t.write = func() any {
		if *u == (api.ImageUpdate{Mode: u.Mode}) {
			return mode.write()
		}
		return options.write()
	}
	const help = "Follow the image's tag, or the base images of a build"
	return Key{Name: "x-image-update", Help: help, Type: t, Section: "Scheduling", Title: "Image updates:"}
}
