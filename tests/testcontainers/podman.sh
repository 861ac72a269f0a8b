# shellcheck shell=bash
# Prepares Podman and a base image without a registry. The caller sets the directories `scratch` and `cache`.

# The module for Node.js needs Podman 5: Debian's Podman 4 lists the exposed ports of an image as published ones, and
# the module then waits for them in vain.
podman=$PWD/target/foreign/podman-5.8.2

install_podman() {
  [[ -x $podman/bin/podman ]] ||
    micromamba create --quiet --yes --prefix "$podman" --override-channels --channel conda-forge \
      "podman=${podman##*-}" aardvark-dns=1.16
  # The second package has /etc/containers/policy.json.
  local packages=(debootstrap golang-github-containers-common iproute2 iptables openssl)
  if [[ $(dpkg-query --show -f '${db:Status-Status}\n' "${packages[@]}" 2>&1 | sort -u) != installed ]]; then
    apt-get -qq update
    DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=120 install --no-install-recommends \
      "${packages[@]}"
  fi
}

install_debian() { # RELEASE
  [[ ! -e ${cache:?}/$1.tar ]] || return 0
  mkdir -p "$cache"
  unshare --mount debootstrap --variant=minbase "$1" "${scratch:?}/$1" | tail -n 3
  # Debian's slim image lacks these files too.
  tar -C "$scratch/$1" --exclude={'./var/cache/apt/archives/*.deb','./usr/share/'{doc,info,locale,man}'/*'} \
    -cf "$cache/$1.$$" .
  mv "$cache/$1.$$" "$cache/$1.tar"
}

# Gives Podman a store of its own, and settings that also work inside a container or a small virtual machine.
configure_podman() {
  mkdir -p "$scratch/bin"
  ln -sf "$podman/bin/podman" "$scratch/bin"
  export PATH=$scratch/bin:$PATH PODMAN_IGNORE_CGROUPSV1_WARNING=true
  export CONTAINERS_STORAGE_CONF=$scratch/storage.conf CONTAINERS_CONF=$scratch/containers.conf
  cat > "$CONTAINERS_STORAGE_CONF" << END
[storage]
driver = "overlay"
graphroot = "$scratch/podman/store"
runroot = "$scratch/podman/run"
END
  cat > "$CONTAINERS_CONF" << END
[containers]
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
# The socket reports the end of a container by an event.
events_logger = "file"
events_logfile_path = "$scratch/podman/events"
conmon_path = ["$podman/bin/conmon"]
helper_binaries_dir = ["$podman/lib/podman", "$podman/bin"]
lock_type = "file"
pull_policy = "never"
# crun does not support machines with both versions of cgroups.
runtime = "runc"
tmp_dir = "$scratch/podman/tmp"
[engine.runtimes]
runc = ["$podman/bin/runc"]
[network]
firewall_driver = "iptables"
network_backend = "netavark"
network_config_dir = "$scratch/podman/networks"
END
}
