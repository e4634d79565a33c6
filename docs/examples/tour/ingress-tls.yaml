apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Namespace, metadata: {name: dapp-ingress}}
  - {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
  - {apiVersion: v1, kind: Namespace, metadata: {name: billing}}
  - apiVersion: tls.dropapp.ru/v1alpha1
    kind: IngressTLS
    metadata:
      name: common-tls
    spec:
      sourceSecretRef: {namespace: dapp-ingress, name: ingress-tls}
      namespaces: [shop, billing]
      createIfMissing: true
