// Package image tests builds, registries and image transfers on real engines.
package image
