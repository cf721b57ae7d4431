package debian

import (
	"context"
	_ "embed"
	"fmt"
	"path/filepath"
	"strings"
)

//go:embed rootfs.sh
var rootFSScript string

// RootFS is a small container file system: BusyBox, selected files from
// packages, and the libraries they load. It has the users root and nobody, and
// both can write to /tmp and /data.
type RootFS struct {
	Name     string
	Suite    string // as in Bundle
	Packages []string
	// Programs are linked into /bin. Like Files, they are shell patterns relative to /.
	Programs []string
	// Files are further files and directories to include.
	Files []string
}

// Tar returns the path of the file system's archive, and builds it on first use.
func (r RootFS) Tar(ctx context.Context) (string, error) {
	dir, err := Bundle{
		Name: "image-" + r.Name, Suite: r.Suite, Packages: append([]string{"busybox"}, r.Packages...), Dependencies: AllDependencies,
		Setup: fmt.Sprintf("programs=%q files=%q\n%s", strings.Join(r.Programs, " "), strings.Join(r.Files, " "), rootFSScript),
	}.Unpack(ctx)
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, "rootfs.tar"), nil
}

// Nginx contains nginx, without a configuration.
func Nginx() RootFS {
	return RootFS{Name: "nginx", Packages: []string{"nginx"}, Programs: []string{"usr/sbin/nginx"}, Files: []string{"var/lib/nginx", "var/log/nginx"}}
}

// Redis contains redis-server and redis-cli.
func Redis() RootFS {
	return RootFS{Name: "redis", Packages: []string{"redis-server"}, Programs: []string{"usr/bin/redis-*"}}
}

// PostgreSQL contains postgres, initdb, psql, pg_isready and pg_dump, without JIT or extensions.
func PostgreSQL() RootFS {
	const bin, lib = "usr/lib/postgresql/*/bin/", "usr/lib/postgresql/*/lib/"
	return RootFS{
		Name: "postgres", Packages: []string{"postgresql"},
		Programs: []string{bin + "postgres", bin + "initdb", bin + "psql", bin + "pg_isready", bin + "pg_dump"},
		Files:    []string{lib + "plpgsql.so", lib + "dict_snowball.so", "usr/share/postgresql", "usr/share/zoneinfo/Etc"},
	}
}

// PostgresExporter contains prometheus-postgres-exporter.
func PostgresExporter() RootFS {
	const name = "prometheus-postgres-exporter"
	return RootFS{Name: "exporter", Packages: []string{name}, Programs: []string{"usr/bin/" + name}}
}

// Django contains python3 with Django's core, Gunicorn and the PostgreSQL driver.
func Django() RootFS {
	const modules = "usr/lib/python3/dist-packages/"
	files := []string{"usr/lib/python3.*", "usr/share/zoneinfo/UTC", "usr/share/zoneinfo/Etc", "usr/share/zoneinfo/*.tab", "usr/share/zoneinfo/*.zi"}
	for name := range strings.FieldsSeq("django/[!c]* django/conf django/core asgiref sqlparse pytz psycopg2 gunicorn pkg_resources") {
		files = append(files, modules+name)
	}
	return RootFS{
		Name: "django", Packages: []string{"python3-django", "python3-gunicorn", "python3-psycopg2"},
		Programs: []string{"usr/bin/python3", "usr/bin/python3.*"}, Files: files,
	}
}

// Flask contains python3 with Flask, Gunicorn and the PostgreSQL driver.
func Flask() RootFS {
	return RootFS{
		Name: "flask", Packages: []string{"python3-flask", "python3-gunicorn", "python3-psycopg2"},
		Programs: []string{"usr/bin/python3", "usr/bin/python3.*"}, Files: []string{"usr/lib/python3.*", "usr/lib/python3/dist-packages"},
	}
}
