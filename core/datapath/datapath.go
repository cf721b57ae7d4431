// Package datapath has the rules that tell where a container can keep data, and whether it is a database.
package datapath

import (
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/stackspec"
)

var databases = map[uint32]string{ //nolint:gochecknoglobals // a constant table
	1433: "SQL Server", 1521: "Oracle Database", 2379: "etcd", 3306: "MySQL", 5432: "PostgreSQL", 5984: "CouchDB", 6379: "Redis",
	6432: "PgBouncer", 7687: "Neo4j", 9042: "Cassandra", 9200: "Elasticsearch", 11211: "Memcached", 26257: "CockroachDB", 27017: "MongoDB",
}

// Database returns the name of the database that listens on a well-known TCP port, or "".
// It omits ports that web applications use too, such as ClickHouse's 8123 and 9000.
func Database(port uint32) string {
	return databases[port]
}

// Within reports whether a clean path is dir or lies below it.
func Within(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }

// IsTemporary reports whether a path in a container is among those that images declare for files of no lasting value.
func IsTemporary(target string) bool {
	dirs := []string{"/tmp", "/run", "/var/tmp", "/var/run", "/var/cache", "/var/log"}
	return slices.ContainsFunc(dirs, func(dir string) bool { return Within(target, dir) })
}

// HostDirectory returns HostData, unless that is a system path, which never becomes a volume.
func HostDirectory(m mount.Mount) string {
	if source := HostData(m); !isSystemPath(source) {
		return source
	}
	return ""
}

// HostData returns the clean source of a bind mount that can hold a service's data, or "". Programs keep data
// below /etc too, such as certificates. A template names another directory for each task or node, and a mount with
// propagation is there for other mounts.
func HostData(m mount.Mount) string {
	isFixedPath := path.IsAbs(m.Source) && !strings.Contains(m.Source, "{{") && !strings.HasPrefix(m.Source, stackspec.ShippedSource)
	if m.Type != mount.TypeBind || !isFixedPath || propagates(m.BindOptions) {
		return ""
	}
	source := path.Clean(m.Source)
	isOfHost := isSystemPath(source) && !strings.HasPrefix(source, "/etc/")
	if isOfHost || strings.HasSuffix(source, ".sock") {
		return ""
	}
	return source
}

// MayHaveSocket reports whether a path could reach a daemon of the host, which a read-only mount does not prevent.
func MayHaveSocket(source string) bool {
	source = path.Clean(source)
	isRuntimeDir := Within(source, "/run") || Within(source, "/var/run") || source == "/var" || source == "/"
	return !Within(source, stackspec.ShippedSource) && (isRuntimeDir || path.Ext(source) == ".sock")
}

func propagates(o *mount.BindOptions) bool {
	return o != nil && o.Propagation != "" && o.Propagation != mount.PropagationPrivate && o.Propagation != mount.PropagationRPrivate
}

// isSystemPath reports whether a path belongs to the host, which has its own on every node.
func isSystemPath(source string) bool {
	parents := []string{"/", "/home", "/tmp", "/usr", "/usr/local", "/var", "/var/lib"}
	trees := []string{
		"/bin", "/boot", "/dev", "/etc", "/lib", "/lib64", "/proc", "/run", "/sbin", "/sys",
		"/usr/bin", "/usr/lib", "/usr/local/bin", "/usr/sbin", "/usr/share", "/usr/src",
		"/var/cache", "/var/lib/containerd", "/var/lib/docker", "/var/lib/shoal", "/var/log", "/var/run", "/var/tmp",
	}
	return slices.Contains(parents, source) || slices.ContainsFunc(trees, func(dir string) bool { return Within(source, dir) })
}
