# Runs two replicas, a leader and a standby. Build the image from this repository's Dockerfile.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tls-rotator
  namespace: colonnade
  labels: {app.kubernetes.io/name: tls-rotator}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: tls-rotator}
  template:
    metadata:
      labels: {app.kubernetes.io/name: tls-rotator}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8085"}
    spec:
      serviceAccountName: tls-rotator
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: tls-rotator
          image: colonnade:0.8.0
          # A core dump would contain private keys.
          command: [sh, -ec, 'ulimit -c 0; exec node lib/tls-rotator.cjs']
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: ALLOWED_SOURCE_NAMESPACES, value: dapp-ingress}
            # This range should cover only the control plane nodes.
            - {name: ALLOWED_NODE_ADDRESSES, value: 10.0.0.0/28}
            - {name: SPOOL_DIR, value: /var/lib/tls-rotator/spool}
            - {name: NATS_URL, value: "nats://nats.colonnade.svc:4222"}
            - name: NATS_NKEY_SEED
              valueFrom: {secretKeyRef: {name: tls-rotator-nats, key: nkey-seed}}
            - {name: NATS_CA_FILE, value: /etc/tls-rotator/nats/ca.crt}
            - {name: OPS_HOST, value: 0.0.0.0}
          ports:
            - {name: ops, containerPort: 8085}
          startupProbe: {httpGet: {path: /healthz, port: ops}, periodSeconds: 2, failureThreshold: 90}
          livenessProbe: {httpGet: {path: /healthz, port: ops}}
          readinessProbe: {httpGet: {path: /readyz, port: ops}}
          resources:
            requests: {cpu: 50m, memory: 160Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: spool, mountPath: /var/lib/tls-rotator}
            - {name: tmp, mountPath: /tmp}
            - {name: nats-ca, mountPath: /etc/tls-rotator/nats, readOnly: true}
      volumes:
        # Records that NATS has not accepted yet survive a container restart. Use a PersistentVolumeClaim to keep them
        # when the Pod is deleted.
        - name: spool
          emptyDir: {sizeLimit: 256Mi}
        # For nodes with host certificates, tls-rotator uses OpenSSH and stores the SSH key here while it connects.
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 16Mi}
        - name: nats-ca
          secret: {secretName: tls-rotator-nats, items: [{key: ca.crt, path: ca.crt}]}
