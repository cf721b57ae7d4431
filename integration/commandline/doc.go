// Package commandline tests the shoal and docker commands, and the examples in --help, on real engines.
package commandline
