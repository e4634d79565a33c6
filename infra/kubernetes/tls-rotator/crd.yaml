# An IngressTLS distributes one ingress certificate to all namespaces, and its CA to all API servers.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ingresstlses.tls.dropapp.ru
spec:
  group: tls.dropapp.ru
  scope: Cluster
  names:
    kind: IngressTLS
    listKind: IngressTLSList
    plural: ingresstlses
    singular: ingresstls
    shortNames: [itls]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Expires, type: string, jsonPath: .status.source.notAfter}
        - {name: Unchanged, type: integer, jsonPath: .status.targets.unchanged, priority: 1}
        - {name: Missing, type: integer, jsonPath: .status.targets.missing, priority: 1}
        - {name: Failed, type: integer, jsonPath: .status.targets.failed, priority: 1}
        - {name: Contested, type: integer, jsonPath: .status.targets.contested, priority: 1}
        - {name: Conflict, type: integer, jsonPath: .status.targets.conflict, priority: 1}
        - {name: Served, type: string, jsonPath: '.status.conditions[?(@.type=="Served")].status', priority: 1}
        - {name: Degraded, type: string, jsonPath: '.status.conditions[?(@.type=="Degraded")].status', priority: 1}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [sourceSecretRef]
              x-kubernetes-validations:
                - rule: "has(self.namespaces) || has(self.namespaceSelector)"
                  message: set namespaces or namespaceSelector
              properties:
                sourceSecretRef:
                  description: The Secret with tls.crt (fullchain), tls.key and the CA bundle. Its namespace has no default.
                  type: object
                  required: [namespace, name]
                  properties:
                    namespace: {type: string, pattern: "^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$"}
                    name: {type: string, pattern: "^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$"}
                secretName:
                  description: Name of the Secret in every target namespace.
                  type: string
                  default: ingress-tls
                  pattern: "^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$"
                namespaces:
                  description: Target namespaces. "*" means all. excludeNamespaces and namespaceSelector narrow the list.
                  type: array
                  minItems: 1
                  maxItems: 1024
                  x-kubernetes-list-type: set
                  items: {type: string, maxLength: 63, pattern: "^([*]|[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)$"}
                excludeNamespaces:
                  description: Namespaces that never get the Secret. A name may end in "*", such as kube-*.
                  type: array
                  maxItems: 1024
                  items: {type: string, pattern: "^[a-z0-9][-a-z0-9]{0,62}[*]?$"}
                namespaceSelector:
                  description: A label selector. Only namespaces that match it get the Secret.
                  type: object
                  x-kubernetes-map-type: atomic
                  properties:
                    matchLabels:
                      type: object
                      maxProperties: 64
                      additionalProperties: {type: string, maxLength: 63}
                    matchExpressions:
                      type: array
                      maxItems: 64
                      items:
                        type: object
                        required: [key, operator]
                        x-kubernetes-validations:
                          - rule: "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)"
                            message: In and NotIn need values; Exists and DoesNotExist take none
                        properties:
                          key: {type: string, maxLength: 317, pattern: "^([-a-z0-9.]+/)?[-A-Za-z0-9_.]+$"}
                          operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                          values: {type: array, maxItems: 1024, items: {type: string, maxLength: 63}}
                verify:
                  description: How tls-rotator checks which certificate each ingress host serves.
                  type: object
                  properties:
                    enabled: {type: boolean, default: true}
                    address:
                      description: The address to connect to, instead of the addresses in each Ingress's status.
                      type: string
                      pattern: "^[A-Za-z0-9]([A-Za-z0-9.:-]{0,251}[A-Za-z0-9])?$"
                    port: {type: integer, minimum: 1, maximum: 65535, default: 443}
                    hosts:
                      description: Hosts without an Ingress, such as those of a Gateway.
                      type: array
                      maxItems: 1024
                      items: {type: string, pattern: "^[A-Za-z0-9]([A-Za-z0-9.:-]{0,251}[A-Za-z0-9])?$"}
                    graceSeconds:
                      description: How long a host may serve another certificate before Degraded is set.
                      type: integer
                      minimum: 0
                      maximum: 86400
                      default: 300
                createIfMissing: {type: boolean, default: false}
                deletionPolicy:
                  description: Whether to keep or delete the Secrets that tls-rotator created when their namespace is no longer a target or this object is deleted.
                  type: string
                  enum: [Retain, Delete]
                  default: Retain
                paused: {type: boolean, default: false}
                apiServerOIDC:
                  type: object
                  x-kubernetes-validations:
                    - rule: "!self.writeKey.enabled || self.writeKey.path != (self.reload.enabled ? self.reload.configPath : self.destCAPath)"
                      message: writeKey.path must not be the file of the CA
                  properties:
                    enabled: {type: boolean, default: false}
                    caKey: {type: string, default: ca.crt, pattern: "^[-._a-zA-Z0-9]{1,253}$"}
                    destCAPath: {type: string, maxLength: 512, default: /etc/kubernetes/pki/ingress-ca.crt, pattern: "^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$"}
                    writeKey:
                      description: Also writes the CA's private key to the nodes, for installations that expect it there. The API server does not need it.
                      type: object
                      default: {}
                      properties:
                        enabled: {type: boolean, default: false}
                        key: {type: string, default: ca.key, pattern: "^[-._a-zA-Z0-9]{1,253}$"}
                        path: {type: string, maxLength: 512, default: /etc/kubernetes/pki/ingress-ca.key, pattern: "^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$"}
                    dropOldCAAfterSeconds:
                      description: How long old CAs are trusted alongside the new one after all Secrets have been updated.
                      type: integer
                      minimum: 0
                      maximum: 31536000
                      default: 86400
                    nodes:
                      type: object
                      x-kubernetes-validations:
                        - rule: "has(self.matchLabels) != has(self.list)"
                          message: either matchLabels or list
                      properties:
                        matchLabels:
                          type: object
                          maxProperties: 16
                          additionalProperties: {type: string, maxLength: 63}
                        list:
                          type: array
                          minItems: 1
                          maxItems: 32
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys: [name]
                          items:
                            type: object
                            required: [name, address]
                            properties:
                              name: {type: string, pattern: "^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$"}
                              address: {type: string, pattern: "^[A-Za-z0-9]([A-Za-z0-9.:-]{0,251}[A-Za-z0-9])?$"}
                    ssh:
                      type: object
                      default: {}
                      properties:
                        user: {type: string, default: root, pattern: "^[a-z_][a-z0-9_-]{0,31}$"}
                        port: {type: integer, minimum: 1, maximum: 65535, default: 22}
                        keySecretRef:
                          description: The Secret with the SSH private key, in tls-rotator's namespace. The key must be in OpenSSH, PEM or PKCS#8 format, without a passphrase.
                          type: object
                          default: {}
                          properties:
                            name: {type: string, default: tls-rotator-ssh, pattern: "^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$"}
                            key: {type: string, default: ssh-privatekey, pattern: "^[-._a-zA-Z0-9]{1,253}$"}
                        knownHostsSecretRef:
                          description: The Secret with the nodes' host keys, in tls-rotator's namespace. Uses OpenSSH's known_hosts format.
                          type: object
                          default: {}
                          properties:
                            name: {type: string, default: tls-rotator-known-hosts, pattern: "^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$"}
                            key: {type: string, default: known_hosts, pattern: "^[-._a-zA-Z0-9]{1,253}$"}
                    apiServer:
                      type: object
                      default: {}
                      properties:
                        port: {type: integer, minimum: 1, maximum: 65535, default: 6443}
                        serverName:
                          description: The name to verify in the API server's certificate when connecting directly to each node.
                          type: string
                          default: kubernetes.default.svc
                          pattern: "^[A-Za-z0-9]([A-Za-z0-9.:-]{0,251}[A-Za-z0-9])?$"
                    restart:
                      type: object
                      default: {}
                      properties:
                        manifestPath: {type: string, maxLength: 512, default: /etc/kubernetes/manifests/kube-apiserver.yaml, pattern: "^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$"}
                        minimumWaitSeconds: {type: integer, minimum: 0, maximum: 600, default: 20}
                        stopTimeoutSeconds: {type: integer, minimum: 1, maximum: 600, default: 120}
                        readyTimeoutSeconds: {type: integer, minimum: 1, maximum: 1800, default: 300}
                        allowDowntime:
                          description: Allows restarting the API server of a single control plane node, which leaves the cluster without one until it is back.
                          type: boolean
                          default: false
                    reload:
                      description: For API servers with --authentication-config. The CA is stored in that file, which they reload automatically.
                      type: object
                      default: {}
                      x-kubernetes-validations:
                        - rule: "!has(self.enabled) || !self.enabled || has(self.issuerURL)"
                          message: enabled needs issuerURL
                      properties:
                        enabled: {type: boolean, default: false}
                        configPath: {type: string, maxLength: 512, default: /etc/kubernetes/authentication-config.yaml, pattern: "^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$"}
                        issuerURL:
                          description: The URL of the issuer in that file whose certificateAuthority is kept up to date.
                          type: string
                          maxLength: 512
                          pattern: "^https://[^\\s]+$"
                        timeoutSeconds: {type: integer, minimum: 1, maximum: 1800, default: 180}
                        restartWithoutMetric:
                          description: Restarts an API server that does not report the hash of its loaded configuration (versions before 1.34).
                          type: boolean
                          default: false
            status:
              type: object
              properties:
                observedGeneration: {type: integer, format: int64}
                source:
                  type: object
                  properties:
                    fingerprint: {type: string}
                    notAfter: {type: string}
                targets:
                  type: object
                  additionalProperties: {type: integer}
                failures:
                  type: array
                  items:
                    type: object
                    properties:
                      namespace: {type: string}
                      reason: {type: string}
                nodes:
                  type: array
                  items:
                    type: object
                    properties:
                      name: {type: string}
                      address: {type: string}
                      phase: {type: string}
                      message: {type: string}
                      caHash: {type: string}
                      fingerprint: {type: string}
                      startedAt: {type: string}
                      finishedAt: {type: string}
                served:
                  type: object
                  properties:
                    expected: {type: string}
                    matching: {type: integer}
                    other: {type: integer}
                    unreachable: {type: integer}
                    error: {type: string}
                    hosts:
                      type: array
                      items:
                        type: object
                        properties:
                          namespace: {type: string}
                          host: {type: string}
                          address: {type: string}
                          fingerprint: {type: string}
                          error: {type: string}
                trust:
                  type: object
                  properties:
                    fingerprint: {type: string}
                    servedSince: {type: string}
                    dropOldAt: {type: string}
                stopped:
                  type: object
                  properties:
                    node: {type: string}
                    step: {type: string}
                    output: {type: string}
                    for: {type: string}
                conditions:
                  type: array
                  items:
                    type: object
                    properties:
                      type: {type: string}
                      status: {type: string}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
