// Package install tests shoal as users install and reach it: from a package, under
// systemd, over SSH and TLS, and with the builders of several engines.
package install
