import { writeFile } from 'node:fs/promises';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { SERVER_PROGRAMS } from '../../../packages/deploy/src/parts.ts';
import type { Operator } from '../operator.ts';

/** The Service doesn't exist yet when HAProxy starts, so HAProxy looks for it until it does. */
const renderHaproxyConfig = (namespace: string): string => `global
  maxconn 200
  nbthread 1
resolvers cluster
  parse-resolv-conf
listen api
  mode http
  bind :8443 ssl crt /ingress/site.pem
  option forwardfor
  option http-server-close
  timeout connect 5s
  timeout client 5m
  timeout server 5m
  server api pillar-api.${namespace}.svc.cluster.local:8080 resolvers cluster resolve-prefer ipv4 init-addr none
`;

const renderManifests = (address: string): string => `apiVersion: v1
kind: Service
metadata: {name: ingress}
spec:
  selector: {app: ingress}
  externalIPs: [${address}]
  ports: [{port: 443, targetPort: 8443}]
---
apiVersion: v1
kind: Pod
metadata: {name: ingress, labels: {app: ingress}}
spec:
  terminationGracePeriodSeconds: 1
  volumes: [{name: files, secret: {secretName: ingress}}]
  containers:
    - name: haproxy
      image: ${SERVER_PROGRAMS.proxy.image}
      command: [haproxy, -f, /ingress/haproxy.cfg]
      volumeMounts: [{name: files, mountPath: /ingress}]
`;

/**
 * Serves a namespace's pillar-api as https://pillars.example, from the new namespace `NAMESPACE-ingress`. The CA's
 * certificate goes to `ingress/ca.crt` in the operator's folder.
 */
export async function startIngress(
  { resolvePath, run }: Operator,
  namespace: string,
  address: string,
): Promise<void> {
  const ingressNamespace = `${namespace}-ingress`;
  await run(
    `mkdir ingress; kubectl create namespace ${ingressNamespace}; kubectl label namespace ${ingressNamespace} colonnade/client=true`,
  );
  const authority = await createTestAuthority(resolvePath('ingress'), 'ca');
  const { certFile, keyFile } = await authority.issue('site', ['DNS:pillars.example']);
  await writeFile(resolvePath('ingress/haproxy.cfg'), renderHaproxyConfig(namespace));
  await writeFile(resolvePath('ingress/all.yaml'), renderManifests(address));
  await run(`cd ingress; cat '${certFile}' '${keyFile}' >site.pem
kubectl -n ${ingressNamespace} create secret generic ingress --from-file haproxy.cfg --from-file site.pem
kubectl -n ${ingressNamespace} wait --for=create --timeout=2m serviceaccount/default
kubectl -n ${ingressNamespace} create -f all.yaml`);
}
