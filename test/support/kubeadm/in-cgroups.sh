# Runs a command in new cgroups, and removes them when it exits. SIGTERM kills the command.
#   sh in-cgroups.sh NAME COMMAND...
set -eu
name=$1
shift
# Each group is a child of the current one, so that any limits on the test also apply to the command.
groups=$(sed -nE "s|^[1-9][0-9]*:(name=)?([^:]+):(.*)|/sys/fs/cgroup/\2\3/$name|p" /proc/self/cgroup)
groups="$groups $(sed -n "s|^0::\(.*\)|/sys/fs/cgroup/unified\1/$name|p" /proc/self/cgroup)"

remove() {
  for group in $groups; do
    # A group is busy until its killed processes have exited.
    while [ -d "$group" ]; do find "$group" -depth -type d -exec rmdir {} + 2>/dev/null || sleep 0.1; done
  done
}
trap remove EXIT

(
  for group in $groups; do
    parent=$(dirname "$group")
    [ -e "$parent/cgroup.procs" ] || continue
    mkdir "$group"
    # A cpuset accepts no process until it has processors and memory.
    for file in cpuset.cpus cpuset.mems; do [ ! -e "$group/$file" ] || cat "$parent/$file" >"$group/$file"; done
    # By default, all the servers on a node would together get the CPU time of a single process.
    [ ! -e "$group/cpu.shares" ] || echo 4096 >"$group/cpu.shares"
    echo 0 >"$group/cgroup.procs"
  done
  exec "$@"
) &
trap 'kill -KILL $!' TERM
wait $!
