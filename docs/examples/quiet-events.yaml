# An audit policy that leaves out services' routine event traffic. Refused publishes are still recorded.
apiVersion: audit.k8s.io/v1
kind: Policy
rules:
  # "events/publish" matches successful publishes, and "events" matches polls and acknowledgments.
  - level: None
    userGroups: ["colonnade:services"]
    verbs: ["create"]
    resources:
      - group: colonnade
        resources: ["events/publish", "events"]
  - level: None
    nonResourceURLs: ["/healthz", "/readyz"]
  - level: Metadata
