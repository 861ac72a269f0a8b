#!/usr/bin/env bash
# Runs $LIMITED_BINARY with the files that a container with 512 MiB and one and a half cores has under cgroup v2. Not
# every machine lets a test create a real control group.
set -euo pipefail
[[ ${HAS_OWN_MOUNTS-} ]] || HAS_OWN_MOUNTS=1 exec unshare --mount "$0" "$@"
group=/sys/fs/cgroup
mount --types tmpfs none $group
echo "cpu memory" > $group/cgroup.controllers
echo "150000 100000" > $group/cpu.max
echo $((512 << 20)) > $group/memory.max
echo "0::/" > $group/membership
mount --bind $group/membership /proc/$$/cgroup
exec "$LIMITED_BINARY" "$@"
