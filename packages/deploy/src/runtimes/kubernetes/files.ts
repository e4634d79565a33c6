import { hasFullPackage } from '@colonnade/service-kit/programs';
import { ensureCaCertificate } from '../../certificates.ts';
import { buildInstanceFiles } from '../../config/files.ts';
import { type Installation, listHostsRunningPart, withEventsWorkload } from '../../installation.ts';
import { isService, PARTS, type Part } from '../../parts.ts';
import { type FileMap, prefixPaths, toYaml } from '../../text.ts';
import { buildGatewayManifestGroups } from './gateway.ts';
import { buildJobSecretData } from './job-folders.ts';
import { buildJobManifestGroups } from './jobs.ts';
import { computeRestartDigest } from './lifecycle.ts';
import { buildManifest, type KubernetesManifest } from './manifest.ts';
import { buildPrometheusRule } from './monitoring.ts';
import { buildProvisionJob, buildProvisionManifests } from './provision.ts';
import { renderRedactedConfigSummary } from './review.ts';
import { NO_PRUNE_ANNOTATIONS } from './root-key.ts';
import { buildOperatorSecretData, buildPartSecret, buildSecret } from './secrets.ts';
import { requireSameServerLayout } from './server-layout.ts';
import { buildTlsRotatorManifestGroups } from './tls-rotator.ts';
import { buildWorkloadManifests } from './workloads.ts';

/** The subfolder that has no secrets. */
export const GITOPS_DIR = 'gitops';

/** All objects of an installation, in named groups. Creates missing secrets. */
export function buildManifestGroups(site: Installation): [string, KubernetesManifest[]][] {
  requireSameServerLayout(site);
  const name = String(site.config.kubernetes);
  const parts = PARTS.filter((part) => listHostsRunningPart(site, part).length > 0);
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  const rotator = buildSecret('tls-rotator-nats', {
    'nkey-seed': site.secrets.nkey('tls-rotator').seed,
    'ca.crt': ensureCaCertificate(site.secrets),
  });
  const groups: [string, KubernetesManifest[]][] = [
    [
      'namespace',
      [
        buildManifest('v1', 'Namespace', name, {
          metadata: { name, labels, annotations: NO_PRUNE_ANNOTATIONS },
        }),
      ],
    ],
    ...parts.map((part): [string, KubernetesManifest[]] => [part, buildPartManifests(site, part)]),
    ...buildGatewayManifestGroups(site),
    ['backup', [buildSecret('operator', { ...buildOperatorSecretData(site), ...buildJobSecretData(site) })]],
    ['provision', [...buildProvisionManifests(site), rotator]],
    ...buildJobManifestGroups(site),
    ...buildTlsRotatorManifestGroups(site),
  ];
  return groups.map(([group, manifests]) => [group, manifests.map(disableFluxSubstitution)]);
}

/** Flux would take the variables in our scripts and in HAProxy's configuration for its own. */
function disableFluxSubstitution(manifest: KubernetesManifest): KubernetesManifest {
  const { metadata, ...body } = manifest;
  if (!JSON.stringify(body).includes('${')) return manifest;
  const annotations = { ...metadata.annotations, 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' };
  return { ...manifest, metadata: { ...metadata, annotations } };
}

/** Builds the files of a kustomization, and a copy to commit. Only `secrets.yaml` contains secrets. */
export function buildKubernetesFiles(site: Installation, namespace: string): FileMap {
  const groups = buildManifestGroups(site);
  const isSecret = ({ kind }: KubernetesManifest) => kind === 'Secret';
  const renderManifests = (manifests: KubernetesManifest[]) => manifests.map(toYaml).join('---\n');
  const kustomize = (files: FileMap) => {
    const header = { apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', namespace };
    return { ...files, 'kustomization.yaml': toYaml({ ...header, resources: Object.keys(files) }) };
  };
  const publicFiles = Object.fromEntries(
    groups
      .filter(([, manifests]) => !manifests.every(isSecret))
      .map(([name, manifests]) => [
        `${name}.yaml`,
        renderManifests(manifests.filter((manifest) => !isSecret(manifest))),
      ]),
  );
  const { 'provision.yaml': provision, ...others } = publicFiles;
  return {
    ...kustomize({
      ...others,
      'operator.yaml': `${provision}---\n${toYaml(buildProvisionJob(site))}`,
      'secrets.yaml': renderManifests(groups.flatMap(([, manifests]) => manifests.filter(isSecret))),
    }),
    ...prefixPaths(GITOPS_DIR, {
      ...kustomize(publicFiles),
      'review.txt': renderRedactedConfigSummary(site),
    }),
    // This is a separate kustomization, because it needs Prometheus Operator's CRDs.
    ...(hasFullPackage() &&
      prefixPaths(`${GITOPS_DIR}/monitoring`, kustomize({ 'alerts.yaml': toYaml(buildPrometheusRule()) }))),
  };
}

function buildPartManifests(site: Installation, part: Part): KubernetesManifest[] {
  // Every pod of a service reads the first set.
  const hosts = listHostsRunningPart(site, part).slice(0, isService(part) ? 1 : undefined);
  const files = Object.fromEntries(
    hosts.flatMap((host, pod) =>
      Object.entries(buildInstanceFiles(site, { part, host })).map(([name, text]) => [
        `${pod}.${name}`,
        text,
      ]),
    ),
  );
  return [
    buildPartSecret(site, part, files, computeRestartDigest(part, files)),
    ...withEventsWorkload(site, [part]).flatMap((name) => buildWorkloadManifests(site, name, files)),
  ];
}
