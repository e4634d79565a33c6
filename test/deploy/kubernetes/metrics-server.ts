// Kubernetes' own metrics-server, built from source. It runs on the node instead of in a pod.
import { copyFile } from 'node:fs/promises';
import path from 'node:path';
import { buildGo } from '@colonnade/test-support/go';
import type { Cluster } from './cluster.ts';
import { NODE_ADDRESS } from './network.ts';
import { KUBECONFIG, KUBECTL } from './node.ts';

const NAME = 'metrics-server';
const PORT = 4443;

const OBJECTS = `apiVersion: v1
kind: Service
metadata: {name: ${NAME}, namespace: kube-system}
spec: {type: ExternalName, externalName: "${NODE_ADDRESS}"}
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1beta1.metrics.k8s.io}
spec:
  group: metrics.k8s.io
  version: v1beta1
  groupPriorityMinimum: 100
  versionPriority: 100
  insecureSkipTLSVerify: true
  service: {name: ${NAME}, namespace: kube-system, port: ${PORT}}`;

/**
 * Gives the cluster's autoscalers their metrics until the result is disposed of. Don't leave it running beside a
 * standard installation, whose autoscalers would compare usage with the lowered requests.
 */
export async function startMetricsServer({ root, sh }: Cluster): Promise<AsyncDisposable> {
  const program = await buildGo(path.join(import.meta.dirname, NAME), `sigs.k8s.io/${NAME}/cmd/${NAME}`);
  await copyFile(program, path.join(root, NAME));
  const kubeconfigFlags = ['', 'authentication-', 'authorization-'].map(
    (prefix) => `--${prefix}kubeconfig ${KUBECONFIG}`,
  );
  const kubectl = (verb: string) => sh(`echo '${OBJECTS}' | ${KUBECTL} ${verb} -f -`);
  await sh(`systemd-run --collect --unit ${NAME} /${NAME} ${kubeconfigFlags.join(' ')} --secure-port ${PORT} \
    --cert-dir /run/${NAME} --kubelet-insecure-tls --kubelet-preferred-address-types InternalIP --metric-resolution 15s`);
  await kubectl('apply');
  return {
    async [Symbol.asyncDispose]() {
      await kubectl('delete');
      await sh(`systemctl stop ${NAME}`);
    },
  };
}
