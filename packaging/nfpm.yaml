# Read by packaging/dist, in a directory where packaging/install has filled root/.
name: shoal
arch: ${ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
release: "1"
section: admin
maintainer: The shoal authors
license: Apache-2.0
description: |-
  Docker-compatible container orchestrator
  shoal turns Docker hosts into a cluster and serves the Docker Swarm API.
contents:
  - {src: root/usr/bin/shoal, dst: /usr/bin/shoal}
  - {src: root/usr/lib/systemd/system/shoal.service, dst: /usr/lib/systemd/system/shoal.service}
  - {src: root/usr/lib/systemd/system/docker.service.d/shoal.conf, dst: /usr/lib/systemd/system/docker.service.d/shoal.conf}
  - {src: root/usr/lib/systemd/system/docker-.scope.d/shoal.conf, dst: /usr/lib/systemd/system/docker-.scope.d/shoal.conf}
  - {src: root/usr/share/bash-completion/completions/shoal, dst: /usr/share/bash-completion/completions/shoal}
  - {src: root/usr/share/fish/vendor_completions.d/shoal.fish, dst: /usr/share/fish/vendor_completions.d/shoal.fish}
  - {src: root/usr/share/zsh/site-functions/_shoal, dst: /usr/share/zsh/site-functions/_shoal, packager: rpm}
  - {src: root/usr/share/zsh/site-functions/_shoal, dst: /usr/share/zsh/vendor-completions/_shoal, packager: deb}
  - {src: root/usr/share/man/man1/*, dst: /usr/share/man/man1/}
  - {src: LICENSE, dst: /usr/share/doc/shoal/copyright}
  # Not below doc, which minimal systems leave out.
  - {src: THIRD-PARTY-LICENSES, dst: /usr/share/licenses/shoal/THIRD-PARTY-LICENSES}
  - {src: root/etc/shoal/daemon.yaml, dst: /etc/shoal/daemon.yaml, type: config|noreplace}
scripts:
  postinstall: postinstall
  preremove: preremove
overrides:
  deb:
    # Not a recommendation: a host may have another engine package, or need only the client.
    suggests: [docker-ce | docker.io, rsync (>= 3.1.3), restic (>= 0.14), xfsprogs (>= 3.2.3), nfs-common]
  rpm:
    suggests: [rsync >= 3.1.3, restic >= 0.14, xfsprogs >= 3.2.3, nfs-utils]
