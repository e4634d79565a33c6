# Turns a simulated host into a machine that is ready for kubeadm. It runs on that host.
#   sh node-setup.sh NAME ADDRESS CNI_PLUGIN PAUSE_IMAGE
set -eu
name=$1 address=$2 plugin=$3 pause=$4
hostname "$name"
echo "$address $name" >>/etc/hosts
touch /etc/resolv.conf
# The kubelet exits without this file.
ln -s /dev/null /dev/kmsg

# The kubelet insists on these kernel settings. They belong to the real machine, so show it copies instead.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  copy=$(mktemp -p /run)
  echo "${setting#*=}" >"$copy"
  mount --bind -o ro "$copy" "/proc/sys/${setting%=*}"
done

# systemd skips the controllers that this machine groups in an unusual way.
mount -o remount,rw /sys/fs/cgroup
for controllers in $(cut -d : -f 2 /proc/self/cgroup | grep -v ^name=); do
  place=/sys/fs/cgroup/$controllers
  ! mountpoint -q "$place" || continue
  [ ! -L "$place" ] || rm "$place"
  mkdir -p "$place"
  mount -t cgroup -o "$controllers" cgroup "$place"
done

mkdir -p /etc/containerd /etc/cni/net.d /etc/kubernetes/manifests
cat >/etc/containerd/config.toml <<END
version = 2
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "$pause"
restrict_oom_score_adj = true
disable_apparmor = true
disable_hugetlb_controller = true
cni.bin_dir = "/opt/debian/usr/lib/cni"
END
cat >/etc/cni/net.d/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [$plugin]}
END

service() {
  cat >"/etc/systemd/system/$1.service" <<END
[Service]
Environment=PATH=/opt/debian/usr/bin:/opt/debian/usr/sbin:/usr/sbin:/usr/bin
Type=$2
ExecStart=$3
Delegate=yes
KillMode=process
TasksMax=infinity
Restart=always
RestartSec=1
END
}
service containerd notify /opt/debian/usr/bin/containerd
service kubelet simple \
  "/opt/kubernetes/kubelet --config /var/lib/kubelet/config.yaml --kubeconfig /etc/kubernetes/kubelet.conf --node-ip $address"
systemctl daemon-reload
systemctl start containerd
tar -c -C /opt/images oci-layout index.json blobs | /opt/debian/usr/bin/ctr -n k8s.io images import -
