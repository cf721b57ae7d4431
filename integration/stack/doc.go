// Package stack tests compose files, stacks and access control on real engines.
package stack
