# The permissions of tls-rotator. Secrets are listed by name, so update the lists if you use another secretName or source.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: tls-rotator
  namespace: colonnade
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: colonnade-tls-rotator
rules:
  - apiGroups: [tls.dropapp.ru]
    resources: [ingresstlses]
    verbs: [get, list, watch, patch]
  - apiGroups: [tls.dropapp.ru]
    resources: [ingresstlses/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list, watch]
  # Nodes are found by their labels.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
  # Needed to check which certificate each host serves.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [list]
  # Kubernetes allows list and watch on a single name if the request's field selector specifies it.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [ingress-tls]
    verbs: [get, list, watch, patch]
---
# Granted by default. Remove this role and its binding unless you use apiServerOIDC.reload.
# tls-rotator reads an API server's metrics to learn which configuration it has loaded.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: colonnade-tls-rotator-reload
rules:
  - nonResourceURLs: [/metrics]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: colonnade-tls-rotator-reload
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: colonnade-tls-rotator-reload}
subjects:
  - {kind: ServiceAccount, name: tls-rotator, namespace: colonnade}
---
# Granted by default. Remove this role and its binding unless you use createIfMissing or deletionPolicy: Delete.
# It allows creating Secrets of any name in any namespace: Kubernetes cannot limit that right to a name.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: colonnade-tls-rotator-create
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [ingress-tls]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: colonnade-tls-rotator
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: colonnade-tls-rotator}
subjects:
  - {kind: ServiceAccount, name: tls-rotator, namespace: colonnade}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: colonnade-tls-rotator-create
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: colonnade-tls-rotator-create}
subjects:
  - {kind: ServiceAccount, name: tls-rotator, namespace: colonnade}
---
# Grants access to tls-rotator's Lease, and to the SSH key and known hosts for the nodes.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: tls-rotator
  namespace: colonnade
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [tls-rotator]
    verbs: [get, patch]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [tls-rotator-ssh, tls-rotator-known-hosts]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: tls-rotator
  namespace: colonnade
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: tls-rotator}
subjects:
  - {kind: ServiceAccount, name: tls-rotator, namespace: colonnade}
---
# Kubernetes stores the Events of a cluster-scoped object in the default namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: tls-rotator-events
  namespace: default
rules:
  - apiGroups: [""]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: tls-rotator-events
  namespace: default
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: tls-rotator-events}
subjects:
  - {kind: ServiceAccount, name: tls-rotator, namespace: colonnade}
