// Package autoscaling tests scaling on usage, connections and Prometheus, and to zero, on real engines.
package autoscaling
