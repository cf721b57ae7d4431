// Package control plans the changes that users request: to services, nodes,
// networks, secrets, configs and the cluster. API handlers and controllers both
// call it, from the plan that they pass to the store.
//
// Every function is pure. Specs must have passed manager/plan/validate.
package control
