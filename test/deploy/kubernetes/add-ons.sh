# Adds Services, DNS and a storage class to a control plane that has just started. It runs on the node.
#   sh add-ons.sh ADDRESS POD_RANGE
set -eu
address=$1 pods=$2
export KUBECONFIG=/etc/kubernetes/super-admin.conf PATH=/opt/kubectl:/opt/nftables/bin:$PATH

# The settings under `net` belong to the node's own network namespace. All the others stay read-only.
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,rw /proc/sys/net
echo 1 >/proc/sys/net/ipv4/ip_forward

# The zeros keep kube-proxy from changing the kernel's connection tracking.
systemd-run --unit kube-proxy --setenv PATH="$PATH" /opt/kubernetes/kube-proxy --kubeconfig $KUBECONFIG \
  --proxy-mode nftables --cluster-cidr "$pods" --oom-score-adj 0 --conntrack-max-per-core 0 \
  --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0

cat >/etc/Corefile <<END
cluster.local {
  bind $address
  kubernetes {
    kubeconfig $KUBECONFIG $(kubectl config current-context)
    ttl 30
  }
  cache 30
}
. {
  bind $address
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
systemd-run --unit coredns /opt/coredns/coredns -conf /etc/Corefile

# Without this, the API server can't serve `kubectl logs` or `exec`.
kubectl create clusterrolebinding kubelet-api --clusterrole system:kubelet-api-admin --user kube-apiserver-kubelet-client

kubectl apply -f - <<'END'
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: local
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: kubernetes.io/no-provisioner
---
# A standard installation requests more than a small machine has. Unlike an overlay, this covers backup pods too.
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata: {name: small-requests}
spec:
  failurePolicy: Fail
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >
          Object{spec: Object.spec{containers: object.spec.containers.map(one, Object.spec.containers{
            name: one.name,
            resources: Object.spec.containers.resources{requests: {"cpu": "10m", "memory": "16Mi"}}
          })}}
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata: {name: small-requests}
spec: {policyName: small-requests}
END
