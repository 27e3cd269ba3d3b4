#!/usr/bin/env bash
# The first process of a sandbox (sandbox.py). It hides the machine's control groups and kernel settings, and then runs "$@".
set -euo pipefail
[ $$ = 1 ] || { echo "this script changes mounts, so only sandbox.py may start it" >&2; exit 1; }

# A new mount of a hierarchy shows the sandbox's own group as the root.
hierarchies=$(findmnt --raw --noheadings --types cgroup,cgroup2 --output TARGET,FSTYPE,FS-OPTIONS | grep '^/sys/fs/cgroup')
umount --recursive --lazy /sys/fs/cgroup
if [ "${hierarchies%% *}" = /sys/fs/cgroup ]; then
    # Version 2 alone. Its root must be free of processes to pass controllers on.
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mkdir /sys/fs/cgroup/init
    for process in $(</sys/fs/cgroup/cgroup.procs); do echo "$process" >/sys/fs/cgroup/init/cgroup.procs || true; done
else
    mount -t tmpfs tmpfs /sys/fs/cgroup
    while read -r target type options; do
        mkdir "$target"
        mount -t "$type" -o "$options" "$type" "$target"
    done <<<"$hierarchies"
fi

# The kubelet and Docker set these for the whole machine, from any namespace. Plain files with the wanted values cover them.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp)
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
    rm "$file"
done

exec "$@"
