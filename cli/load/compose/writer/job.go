package writer

import (
	"slices"
	"strconv"
	"strings"

	"shoal/api/jobspec"
	"shoal/api/stackspec"
)

// job adds x-schedule and x-job to the deploy key of a service.
func job(deploy *tree, s stackspec.Service, stack string) {
	var schedule, keep, options tree
	if m := s.Mode.ReplicatedJob; m != nil && m.MaxConcurrent != nil && m.TotalCompletions != nil && *m.MaxConcurrent != *m.TotalCompletions {
		options.put("parallelism", *m.MaxConcurrent)
	}
	if s.Job != nil {
		schedule.add(jobspec.CronKey, s.Job.Cron)
		for _, o := range s.Job.Options() {
			switch name, isKeep := strings.CutPrefix(o.Key, "keep_"); {
			case o.Key == jobspec.AfterKey:
				schedule.add(o.Key, withoutPrefix(s.Job.After, stack+"_"))
			case isKeep:
				keep.put(name, scalar(o.Value))
			case slices.Contains(jobspec.JobKeys(), o.Key):
				options.put(o.Key, scalar(o.Value))
			default:
				schedule.put(o.Key, scalar(o.Value))
			}
		}
	}
	schedule.add("keep", keep)
	deploy.add("x-schedule", schedule)
	deploy.add("x-job", options)
}

func withoutPrefix(names []string, prefix string) (short []string) {
	for _, name := range names {
		short = append(short, strings.TrimPrefix(name, prefix))
	}
	return short
}

// scalar keeps numbers and booleans from being quoted.
func scalar(text string) any {
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	if text == "true" {
		return true
	}
	return text
}
