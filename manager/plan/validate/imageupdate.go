package validate

import (
	"time"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/text/timeutil"
	"shoal/manager/plan/query"
)

const maxImageAge = 365 * 24 * time.Hour

func checkImageUpdate(s *api.ServiceSpec) error {
	u := query.Deref(s.ImageUpdate)
	if u == (api.ImageUpdate{}) || u.Mode == api.ImageUpdateOff {
		return nil
	}
	fileImage := s.Labels[stackspec.ImageLabel]
	_, errSchedule := u.Timetable()
	switch {
	case u.Mode != api.ImageUpdateAuto && u.Mode != api.ImageUpdateNotify:
		return apierr.Invalid("invalid image update mode %.40q: use auto, notify or off", u.Mode)
	case s.Labels[stackspec.Label] == "":
		return apierr.Invalid("only the services of a stack can follow a tag: deploy it with shoal deploy")
	case fileImage != "" && IsPinned(fileImage):
		return apierr.Invalid("the image has a digest, which never moves: remove the digest or x-image-update")
	case errSchedule != nil:
		return apierr.Invalid("invalid schedule of image updates: %v", errSchedule)
	case u.TimeZone != "" && u.Schedule == "":
		return apierr.Invalid("tz has no effect without schedule: add that, or remove tz")
	case u.Mode == api.ImageUpdateNotify && u.Schedule != "":
		return apierr.Invalid("a schedule has no effect on notices: remove it, or use the mode auto")
	case u.MinAge < 0 || u.MinAge > maxImageAge:
		return apierr.Invalid("invalid min_age %s: use at most %s", u.MinAge, timeutil.FormatDuration(maxImageAge))
	}
	return nil
}
