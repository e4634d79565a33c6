// Supplies volumes and load balancer addresses on demand, as a cloud provider would.
import { mkdir, rm } from 'node:fs/promises';
import type { KubeadmNode } from '@colonnade/test-support/kubeadm/node';
import type { KubeApi, Resource } from './api.ts';

type Claim = Resource & {
  spec: { accessModes: string[]; storageClassName?: string; resources: { requests: object } };
};
type Service = Resource & {
  spec: { type: string; loadBalancerIP?: string };
  status: { loadBalancer: { ingress?: unknown[] } };
};

/** The folder on the node that has a subfolder for each volume. */
export const VOLUMES_DIR = '/var/lib/volumes';
/** This label gives the address of the load balancers in a namespace. A namespace that is recreated keeps it. */
export const ADDRESS_LABEL = 'test/address';

/** Gives each claim a `local` volume. A `hostPath` volume would ignore `fsGroup`. */
export function provideVolumes(api: KubeApi, node: KubeadmNode): void {
  const nodeSelector = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] };
  api.watch<Claim>('/api/v1/persistentvolumeclaims', async ({ metadata, spec }, type) => {
    const { name, namespace, uid } = metadata;
    const path = `${VOLUMES_DIR}/${uid}`;
    if (type === 'DELETED') {
      await api.send('DELETE', `/api/v1/persistentvolumes/${uid}`);
      await rm(node.file(path), { recursive: true });
    } else if (await mkdir(node.file(path), { recursive: true })) {
      await api.send('POST', '/api/v1/persistentvolumes', {
        metadata: { name: uid },
        spec: {
          accessModes: spec.accessModes,
          storageClassName: spec.storageClassName,
          capacity: spec.resources.requests,
          claimRef: { name, namespace, uid },
          local: { path },
          nodeAffinity: { required: { nodeSelectorTerms: [nodeSelector] } },
        },
      });
    }
  });
}

/** Gives each LoadBalancer Service an address, which kube-proxy then serves. */
export function provideAddresses(api: KubeApi): void {
  const addresses = new Map<string | undefined, string | undefined>();
  api.watch('/api/v1/namespaces', async ({ metadata }) =>
    addresses.set(metadata.name, metadata.labels?.[ADDRESS_LABEL] ?? addresses.get(metadata.name)),
  );
  api.watch<Service>('/api/v1/services', async ({ metadata: { name, namespace }, spec, status }, type) => {
    const ip = spec.loadBalancerIP ?? addresses.get(namespace);
    if (type === 'DELETED' || spec.type !== 'LoadBalancer' || status.loadBalancer.ingress || !ip) return;
    await api.send('PATCH', `/api/v1/namespaces/${namespace}/services/${name}/status`, {
      status: { loadBalancer: { ingress: [{ ip }] } },
    });
  });
}
