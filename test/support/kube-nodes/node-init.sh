# A node's init process. It sets up the node's host name and mounts, and starts its daemons.
#   sh node-init.sh FOLDER NAME NODE_JS KUBELET plain|systemd
set -eu
dir=$1 name=$2 node=$3 kubelet=$4 init=$5
hostname "$name"
mount --make-rprivate /
mount --bind "$dir/etc" /etc
mkdir -p "$dir/var/log"
mount --bind "$dir/var/log" /var/log
mount -t tmpfs tmpfs /run
mkdir -p /run/sshd /run/lock
# Every start counts as a boot, so generate a new boot ID.
cat /proc/sys/kernel/random/uuid >/run/boot-id
mount --bind /run/boot-id /proc/sys/kernel/random/boot_id
ip link set lo up
[ "$init" = plain ] || exec /bin/sh "$(dirname "$0")/node-systemd.sh" "$dir" "$node" "$kubelet"
/usr/sbin/sshd -D -e -f "$dir/sshd_config" >>"$dir/sshd.log" 2>&1 &
cron -f >>"$dir/cron.log" 2>&1 &
while :; do
  "$node" "$kubelet" /etc/kubernetes/manifests "$dir/kubelet" >>"$dir/kubelet.log" 2>&1 || true
  # Restart the kubelet after a pause, as a service manager would.
  sleep 0.2
done &
# As init, this process must reap orphans.
while :; do
  wait || true
  sleep 1
done
