// Package query finds and filters objects in a view of the cluster state, and
// converts them to the form that clients see. It is pure and changes nothing.
package query
