// Applies the `pods` key of colonnade.yaml, which must reach every pod that Colonnade creates.
import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../../installation.ts';

type Resources = { cpu?: string | undefined; memory?: string | undefined };
type Container = { name: string; resources?: { requests?: Resources; limits?: Resources } };
type Metadata = { name?: string; labels?: object; annotations?: object };
export type PodSpec = {
  containers: readonly Container[];
  initContainers?: readonly Container[];
  securityContext?: object;
};

const USER_FIELDS = ['runAsUser', 'runAsGroup', 'fsGroup'];
const UNITS: Record<string, number> = { m: 0.001, Mi: 2 ** 20, Gi: 2 ** 30 };

/** Converts a Kubernetes quantity to cores or bytes. */
export const parseQuantity = (text: string): number =>
  Number.parseFloat(text) * (UNITS[text.replace(/^[\d.]+/u, '')] ?? 1);

/**
 * Builds a pod, or a template for pods, with the operator's settings. Colonnade's own labels and annotations win.
 * @throws ColonnadeError `misconfigured` if a limit is below a container's request
 */
export function buildPodTemplate<Spec extends PodSpec>(
  { config }: Installation,
  metadata: Metadata,
  spec: Spec,
): { metadata: Metadata; spec: Spec } {
  const { labels, annotations, limits, user, ...pods } = config.pods ?? {};
  const applyLimits = (container: Container) => (limits ? withLimits(container, limits) : container);
  return {
    metadata: {
      ...metadata,
      ...(labels && { labels: { ...labels, ...metadata.labels } }),
      ...(annotations && { annotations: { ...annotations, ...metadata.annotations } }),
    },
    spec: {
      ...spec,
      containers: spec.containers.map(applyLimits),
      ...(spec.initContainers && { initContainers: spec.initContainers.map(applyLimits) }),
      ...(user && { securityContext: withUser(spec.securityContext ?? {}, user) }),
      ...(pods.node_selector && { nodeSelector: pods.node_selector }),
      ...(pods.tolerations && { tolerations: pods.tolerations }),
      ...(pods.pull_secrets && { imagePullSecrets: pods.pull_secrets.map((name) => ({ name })) }),
      ...(pods.priority_class && { priorityClassName: pods.priority_class }),
    },
  };
}

function withUser(context: object, user: string): object {
  const otherFields = Object.entries(context).filter(([field]) => !USER_FIELDS.includes(field));
  const ids = user === 'auto' ? [] : USER_FIELDS.map((field) => [field, Number(user)]);
  return Object.fromEntries([...otherFields, ...ids]);
}

function withLimits(container: Container, limits: Resources): Container {
  const { name, resources } = container;
  for (const kind of ['cpu', 'memory'] as const) {
    const request = resources?.requests?.[kind];
    const limit = limits[kind];
    if (request && limit && parseQuantity(limit) < parseQuantity(request))
      throw new ColonnadeError(
        'misconfigured',
        `pods.limits.${kind}: ${limit} is less than the ${request} that ${name} requests. Raise the limit`,
      );
  }
  return { ...container, resources: { ...resources, limits: { ...resources?.limits, ...limits } } };
}
