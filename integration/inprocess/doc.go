// Package inprocess tests whole clusters in one process, with simulated engines.
package inprocess
