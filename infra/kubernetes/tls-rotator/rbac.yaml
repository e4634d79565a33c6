# What the rotator may do. Names of Secrets are listed: with another secretName or source name, list those.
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
  # To check which certificate each host serves.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [list]
  # List and watch of one name: Kubernetes allows them where the field selector names it.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [ingress-tls]
    verbs: [get, list, watch, patch]
---
# Granted by default. Remove this role and its binding unless you use apiServerOIDC.reload.
# An API server's metrics say which configuration it runs with.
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
# Its Lease, and the SSH key and known hosts of the nodes.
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
# Events of a cluster's own object stand in the namespace default.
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
