// Package chart tests charts, their repositories and Kubernetes manifests on real engines.
package chart
