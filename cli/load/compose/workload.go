package compose

import "iter"

// The top-level keys of what runs containers. Their entries share one namespace, and most keys.
const (
	servicesKey = "services"
	jobsKey     = "jobs"
)

func isWorkloadSection(key string) bool { return key == servicesKey || key == jobsKey }

// workloads yields the services and the jobs of a document with their paths, in a fixed order.
func workloads(document map[string]any) iter.Seq2[path, map[string]any] {
	return func(yield func(path, map[string]any) bool) {
		for _, section := range []string{servicesKey, jobsKey} {
			entries, _ := document[section].(map[string]any)
			for _, name := range sortedKeys(entries) {
				keys, _ := entries[name].(map[string]any)
				if !yield(at(section, name), keys) {
					return
				}
			}
		}
	}
}

// isJob reports whether key is an enabled entry of the top-level jobs.
func (c *converter) isJob(key string) bool {
	_, found := c.p.Jobs[key]
	return found
}

// pathOf returns where the files define an enabled service or job.
func (c *converter) pathOf(key string) path {
	if c.isJob(key) {
		return at(jobsKey, key)
	}
	return at(servicesKey, key)
}
