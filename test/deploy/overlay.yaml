# An overlay that patches what operators commonly change.
resources: [../out]
patches:
  # Run every server, service and job on chosen nodes.
  - target: {kind: Deployment|StatefulSet|Job}
    patch: |
      - op: add
        path: /spec/template/spec/nodeSelector
        value: {pool: colonnade}
      - op: add
        path: /spec/template/spec/tolerations
        value: [{key: dedicated, value: colonnade, effect: NoSchedule}]
  - target: {kind: CronJob}
    patch: |
      - op: add
        path: /spec/jobTemplate/spec/template/spec/nodeSelector
        value: {pool: colonnade}
      - op: add
        path: /spec/jobTemplate/spec/template/spec/tolerations
        value: [{key: dedicated, value: colonnade, effect: NoSchedule}]
  # Limit the mergers' memory, and allow more of them.
  - target: {kind: Deployment, name: pillar-merger}
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/resources/limits
        value: {memory: 2Gi}
  - target: {kind: HorizontalPodAutoscaler, name: pillar-merger}
    patch: |
      - {op: replace, path: /spec/maxReplicas, value: 40}
  # Choose the storage class of every volume.
  - target: {kind: StatefulSet}
    patch: |
      - op: add
        path: /spec/volumeClaimTemplates/0/spec/storageClassName
        value: fast-ssd
