package pages

import (
	"slices"
	"strings"
)

type navigationItem struct {
	link
	Key   string // pressed after g
	Group string // heading that starts with this item
	Icon  string // SVG path in a 24 × 24 box
}

func navigation(r request) []navigationItem {
	item := func(group, text, url, key, icon string) navigationItem {
		current := r.URL.Path == url || strings.HasPrefix(r.URL.Path, url+"/")
		return navigationItem{link{text, url, current}, key, group, icon}
	}
	items := []navigationItem{
		item("", "Overview", "/", "o", "M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z"),
		item("Workloads", "Stacks", "/stacks", "t", "M12 3l9 5-9 5-9-5zM3 12l9 5 9-5M3 16l9 5 9-5"),
		item("", "Releases", "/releases", "r", "M3 4h8l10 10-7 7L3 11zM7.5 8.5h.01"),
		item("", "Services", "/services", "s", "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9"),
		item("", "Jobs", "/jobs", "j", "M12 3a9 9 0 100 18 9 9 0 000-18zM12 7v5l3 2"),
		item("Cluster", "Nodes", "/nodes", "n", "M4 4h16v6H4zM4 14h16v6H4zM8 7h.01M8 17h.01"),
		item("", "Volumes", "/volumes", "v", "M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0"),
		item("", "Networks", "/networks", "w", "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4"),
		item("", "Routes", "/routes", "u", "M3 12h6l5-6h7M9 12l5 6h7"),
		item("Activity", "Timeline", "/timeline", "h", "M5 6h.01M10 6h10M5 12h.01M10 12h10M5 18h.01M10 18h10"),
		item("", "Events", "/events", "e", "M3 12h4l3-8 4 16 3-8h4"),
		item("", "Failures", "/failures", "f", "M12 3l10 18H2zM12 10v5M12 18h.01"),
	}
	if r.catalog != nil {
		items = slices.Insert(items, 1, item("", "Catalog", "/catalog", "l", "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM17 14v6M14 17h6"))
	}
	if r.Identity.Unrestricted() {
		items = append(items, item("", "Audit log", "/audit", "a", "M6 3h9l4 4v14H6zM10 12h5M10 16h5"))
	}
	items = append(items, item("Settings", "Secrets", "/secrets", "c", "M5 11h14v10H5zM8 11V7a4 4 0 018 0v4"))
	if r.Identity.Unrestricted() {
		items = append(items,
			item("", "Tokens", "/tokens", "k", "M11 12a4 4 0 10-8 0 4 4 0 008 0h10v4M17 12v3"),
			item("", "Notifications", "/notifications", "i", "M4 17h16l-2-3v-4a6 6 0 00-12 0v4zM10 21h4"))
	}
	return items
}
