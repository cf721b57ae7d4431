// Package smoke runs the tutorial on three fresh hosts. It is the scenario of `make test`.
package smoke
