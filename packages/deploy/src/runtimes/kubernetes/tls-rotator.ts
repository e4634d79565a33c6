// Adapts the manifests in infra/kubernetes/tls-rotator to an installation.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { PACKAGE_ROOT, requireFullPackage } from '@colonnade/service-kit/programs';
import { parseAllDocuments } from 'yaml';
import { ensureCaCertificate } from '../../certificates.ts';
import { buildNatsUrl } from '../../config/nats.ts';
import type { Installation } from '../../installation.ts';
import { isRehearsal } from '../../rehearsal.ts';
import { computeDigest } from '../../text.ts';
import type { KubernetesManifest } from './manifest.ts';
import { buildPodTemplate } from './pod-settings.ts';
import { NO_PRUNE_ANNOTATIONS } from './root-key.ts';

export const TLS_ROTATOR_NAME = 'tls-rotator';
const DEFAULT_SECRET = 'ingress-tls';

type ShippedManifest = KubernetesManifest & { metadata: { namespace?: string } };
type RbacManifest = ShippedManifest & {
  rules?: { resourceNames?: string[] }[];
  subjects?: object[];
  roleRef?: object;
};
type Container = { name: string; image?: string | undefined; env: { name: string }[] };
type Deployment = ShippedManifest & {
  spec: {
    replicas: number;
    template: { metadata: { annotations?: object }; spec: { containers: Container[] } };
  };
};

/** The group of tls-rotator's objects, if colonnade.yaml asks for it. A rehearsal would take over production's. */
export function buildTlsRotatorManifestGroups(site: Installation): [string, KubernetesManifest[]][] {
  if (site.config.tls_rotator === undefined || isRehearsal(site)) return [];
  requireFullPackage('"tls_rotator" in colonnade.yaml');
  const manifests = [
    ...readShippedManifests<ShippedManifest>('crd').map(disablePruning),
    ...readShippedManifests<RbacManifest>('rbac').map((manifest) => adaptRbac(site, manifest)),
    ...readShippedManifests<Deployment>('deployment').map((deployment) => adaptDeployment(site, deployment)),
  ];
  for (const { metadata } of manifests) delete metadata.namespace;
  return [[TLS_ROTATOR_NAME, manifests]];
}

function readShippedManifests<T>(name: string): T[] {
  const file = path.join(PACKAGE_ROOT, 'infra/kubernetes/tls-rotator', `${name}.yaml`);
  return parseAllDocuments(readFileSync(file, 'utf8'), { merge: true }).map((document) => document.toJS());
}

/** Deleting the definition would delete every IngressTLS in the cluster. */
function disablePruning(manifest: ShippedManifest): ShippedManifest {
  const metadata = { ...manifest.metadata, annotations: NO_PRUNE_ANNOTATIONS };
  return { ...manifest, metadata };
}

function adaptRbac({ config }: Installation, manifest: RbacManifest): RbacManifest {
  const { kind, metadata, rules, subjects, roleRef } = manifest;
  const resourceNames = config.tls_rotator?.secret_names ?? [DEFAULT_SECRET];
  return {
    ...manifest,
    rules: rules?.map((rule) =>
      rule.resourceNames?.includes(DEFAULT_SECRET) ? { ...rule, resourceNames } : rule,
    ),
    subjects: subjects?.map((subject) => ({ ...subject, namespace: config.kubernetes })),
    // Kustomize moves every Role into our namespace, but the Events of an IngressTLS are stored in `default`.
    ...(metadata.namespace === 'default' && {
      kind: `Cluster${kind}`,
      roleRef: roleRef && { ...roleRef, kind: 'ClusterRole' },
    }),
  };
}

function adaptDeployment(site: Installation, deployment: Deployment): Deployment {
  const { metadata, spec } = deployment.spec.template;
  const filesDigest = computeDigest([
    site.secrets.nkey(TLS_ROTATOR_NAME).publicKey,
    ensureCaCertificate(site.secrets),
  ]);
  const template = buildPodTemplate(
    site,
    { ...metadata, annotations: { ...metadata.annotations, 'colonnade/files': filesDigest } },
    { ...spec, containers: spec.containers.map((container) => adaptContainer(site, container)) },
  );
  return { ...deployment, spec: { ...deployment.spec, ...(!site.isCluster && { replicas: 1 }), template } };
}

function adaptContainer(site: Installation, container: Container): Container {
  const { image, tls_rotator } = site.config;
  const settings = {
    NATS_URL: buildNatsUrl(site),
    ALLOWED_SOURCE_NAMESPACES: tls_rotator?.source_namespaces.join(','),
    ALLOWED_NODE_ADDRESSES: tls_rotator?.node_addresses?.join(','),
  };
  const overrides = Object.entries(settings).flatMap(([name, value]) => (value ? [{ name, value }] : []));
  return {
    ...container,
    image,
    env: [...container.env.filter(({ name }) => !(name in settings)), ...overrides],
  };
}
