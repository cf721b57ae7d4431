// Package dashboard tests the web dashboard with Chromium against a cluster in the lab.
package dashboard
