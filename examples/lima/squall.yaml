# A virtual machine for squall on a Mac. It has the Mac's own processor, so nothing is emulated.
#   limactl start --name=squall --mount-writable squall.yaml
minimumLimaVersion: 1.1.0

# Debian 13 has Linux 6.12, the first that can give a simulation the time counter of ARM.
base:
  - template://_images/debian-13
  - template://_default/mounts

cpus: 4
memory: 8GiB
containerd: {system: false, user: false}

provision:
  - mode: system
    script: |
      #!/bin/sh
      set -eu
      command -v etcd >/dev/null && exit
      export DEBIAN_FRONTEND=noninteractive
      apt-get update -q
      apt-get install -y -q --no-install-recommends etcd-server etcd-client fuse3 python3-venv
      # squall starts its own clusters.
      systemctl disable --now etcd

# Runs need Linux's own file system, and the Mac's folders are not one.
env:
  SQUALL_STORE: /var/tmp/squall
