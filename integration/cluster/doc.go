// Package cluster tests how a cluster on real engines survives the loss of daemons, engines and hosts.
package cluster
