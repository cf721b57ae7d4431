// This script blocks rendering, so that a page never appears in the wrong theme.
document.documentElement.dataset.theme = localStorage.getItem("theme") ?? "system";
