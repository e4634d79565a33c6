# Boots a simulated host: its own root folder, this machine's /usr read-only, and systemd with a journal and sshd.
#   sh host-init.sh ROOT PROGRAMS KEY [FOLDER PLACE]...
set -eu
root=$1 programs=$2 key=$3
shift 3
umask 022
mkdir -p "$root"
mount --bind "$root" "$root"
cd "$root"
if [ ! -d etc ]; then
  mkdir -p etc/systemd/system usr var/log/journal var/tmp tmp run proc sys dev opt root units .old
  chmod 1777 tmp var/tmp
  for dir in bin sbin lib lib64; do ln -s usr/$dir $dir; done
  cp -a /etc/ld.so.cache /etc/alternatives etc/
  printf 'root:*:0:0::/:/bin/sh\nsshd:*:100:65534::/:/bin/false\nnobody:*:65534:65534::/:/bin/false\n' >etc/passwd
  printf 'root:x:0:\nnogroup:x:65534:\n' >etc/group
  echo '127.0.0.1 localhost host' >etc/hosts
  echo 'hosts: files' >etc/nsswitch.conf
  tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
  cp "$key" etc/key
  cp "$key.pub" etc/key.pub
  printf 'HostKey /etc/key\nAuthorizedKeysFile /etc/key.pub\nKexAlgorithms curve25519-sha256\n' >etc/sshd_config
  printf '[Journal]\nReadKMsg=no\nAudit=\n' >etc/systemd/journald.conf
  for target in sysinit basic multi-user shutdown umount slices sockets timers network-online; do
    printf '[Unit]\nDefaultDependencies=no\n' >units/$target.target
  done
  printf 'Wants=sshd.service systemd-journald.service timers.target\n' >>units/multi-user.target
  printf '[Service]\nRuntimeDirectory=sshd\nExecStart=/usr/sbin/sshd -D -e -f /etc/sshd_config\n' >units/sshd.service
  cp /usr/lib/systemd/system/systemd-journald.s* units/
fi
hostname host
ip link set lo up
mount --bind -o ro /usr usr
mount --bind units usr/lib/systemd/system
mount --bind -o ro "$programs" usr/local/bin
while [ $# -gt 0 ]; do mkdir -p ".$2"; mount --bind -o ro "$1" ".$2"; shift 2; done
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev/
mkdir dev/pts dev/shm
mount -t devpts -o newinstance devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs run
if grep -q name=systemd /proc/self/cgroup; then
  mount -t tmpfs tmpfs sys/fs/cgroup
  mkdir sys/fs/cgroup/systemd
  mount -t cgroup -o none,name=systemd systemd sys/fs/cgroup/systemd
else
  mount -t cgroup2 cgroup2 sys/fs/cgroup
fi
pivot_root . .old
umount -l /.old
mount --make-rshared /
exec env -i container=colonnade /usr/lib/systemd/systemd --system --unit=multi-user.target --show-status=0
