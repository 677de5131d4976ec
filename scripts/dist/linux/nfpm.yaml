# ../package.sh gathers the files and sets the variables.
name: rondel
arch: ${ARCH}
version: ${VERSION}
version_schema: none
release: "1"
section: httpd
maintainer: The Rondel project
homepage: https://github.com/rondel-project/rondel
license: MPL-2.0
description: |-
  Reverse proxy with a replicated session store
  Rondel runs on each machine of a web application and balances its requests.
  It keeps every session on three machines, so users stay logged in when one
  fails.

contents:
  - { src: rondel, dst: /usr/bin/rondel, file_info: { mode: 0755 } }
  - { src: rondel.service, dst: /usr/lib/systemd/system/rondel.service }
  - { src: rondel.socket, dst: /usr/lib/systemd/system/rondel.socket }
  - { dst: /etc/rondel.d, type: dir, file_info: { mode: 0750, group: rondel } }
  - { src: rondel.hcl, dst: /etc/rondel.d/rondel.hcl, type: config|noreplace, file_info: { mode: 0640, group: rondel } }
  - { src: needrestart.conf, dst: /etc/needrestart/conf.d/rondel.conf, type: config, packager: deb }
  - { dst: /var/lib/rondel, type: dir, file_info: { mode: 0700, owner: rondel, group: rondel } }
  - { src: "*.1.gz", dst: /usr/share/man/man1/ }
  - { src: completion.bash, dst: /usr/share/bash-completion/completions/rondel }
  - { src: completion.fish, dst: /usr/share/fish/vendor_completions.d/rondel.fish }
  - { src: completion.zsh, dst: /usr/share/zsh/vendor-completions/_rondel, packager: deb }
  - { src: completion.zsh, dst: /usr/share/zsh/site-functions/_rondel, packager: rpm }
  - { src: LICENSE, dst: /usr/share/doc/rondel/copyright, packager: deb }
  - { src: LICENSE, dst: /usr/share/licenses/rondel/LICENSE, type: license, packager: rpm }

scripts:
  preinstall: preinstall.sh
  postinstall: postinstall.sh
  preremove: preremove.sh
  postremove: postremove.sh

recommends: [ca-certificates] # for ACME
deb:
  predepends: [passwd]
rpm:
  buildhost: localhost # the builder's name would make each build differ
overrides:
  rpm:
    depends: [/usr/sbin/useradd]
