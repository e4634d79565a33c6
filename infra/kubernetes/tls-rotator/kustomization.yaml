# namespace.yaml is not listed: `kubectl delete -k` would delete the other services in that namespace too.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [crd.yaml, rbac.yaml, deployment.yaml]
images:
  # Set newName to the image in your registry.
  - {name: colonnade, newName: colonnade, newTag: 0.8.0}
