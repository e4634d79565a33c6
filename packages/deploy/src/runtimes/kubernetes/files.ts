import { hasPackage } from '@colonnade/service-kit/programs';
import { authority } from '../../certificates.ts';
import { filesOf } from '../../config/files.ts';
import { hostsOf, type Installation, workloadsOf } from '../../installation.ts';
import { PARTS, type Part } from '../../parts.ts';
import { below, type Files, toYaml } from '../../text.ts';
import { gatewayGroups } from './gateway.ts';
import { restartDigestOf } from './lifecycle.ts';
import { type Manifest, manifest } from './manifest.ts';
import { prometheusRule } from './monitoring.ts';
import { backupAccount, provisionJob, provisionManifests } from './provision.ts';
import { reviewOf } from './review.ts';
import { NEVER_PRUNE } from './root-key.ts';
import { requireSameServers } from './same-servers.ts';
import { operatorFiles, partSecret, secret } from './secrets.ts';
import { tlsRotatorGroups } from './tls-rotator.ts';
import { workloadManifests } from './workloads.ts';

/** The subfolder that has no secrets. */
export const GITOPS = 'gitops';

/** All objects of an installation, in named groups. Creates missing secrets. */
export function manifestsOf(site: Installation): [string, Manifest[]][] {
  requireSameServers(site);
  const name = String(site.description.kubernetes);
  const parts = PARTS.filter((part) => hostsOf(site, part).length > 0);
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  const rotator = secret('tls-rotator-nats', {
    'nkey-seed': site.secrets.nkey('tls-rotator').seed,
    'ca.crt': authority(site.secrets),
  });
  return [
    [
      'namespace',
      [manifest('v1', 'Namespace', name, { metadata: { name, labels, annotations: NEVER_PRUNE } })],
    ],
    ...parts.map((part): [string, Manifest[]] => [part, buildPartManifests(site, part)]),
    ...gatewayGroups(site),
    ['backup', [secret('operator', operatorFiles(site)), ...backupAccount(site)]],
    ['provision', [...provisionManifests(site), rotator]],
    ...tlsRotatorGroups(site),
  ];
}

/** Builds the files of a kustomization, and a copy to commit. Only `secrets.yaml` contains secrets. */
export function kubernetesFiles(site: Installation, namespace: string): Files {
  const groups = manifestsOf(site);
  const isSecret = ({ kind }: Manifest) => kind === 'Secret';
  const renderManifests = (manifests: Manifest[]) => manifests.map(toYaml).join('---\n');
  const kustomize = (files: Files) => {
    const header = { apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', namespace };
    return { ...files, 'kustomization.yaml': toYaml({ ...header, resources: Object.keys(files) }) };
  };
  const publicFiles = Object.fromEntries(
    groups.map(([name, manifests]) => [
      `${name}.yaml`,
      renderManifests(manifests.filter((manifest) => !isSecret(manifest))),
    ]),
  );
  const { 'provision.yaml': provision, ...others } = publicFiles;
  return {
    ...kustomize({
      ...others,
      'operator.yaml': `${provision}---\n${toYaml(provisionJob(site))}`,
      'secrets.yaml': renderManifests(groups.flatMap(([, manifests]) => manifests.filter(isSecret))),
    }),
    ...below(GITOPS, { ...kustomize(publicFiles), 'review.txt': reviewOf(site) }),
    // This is a separate kustomization, because it needs Prometheus Operator's CRDs.
    ...(hasPackage() &&
      below(`${GITOPS}/monitoring`, kustomize({ 'alerts.yaml': toYaml(prometheusRule()) }))),
  };
}

function buildPartManifests(site: Installation, part: Part): Manifest[] {
  const files = Object.fromEntries(
    hostsOf(site, part).flatMap((host, pod) =>
      Object.entries(filesOf(site, { part, host })).map(([name, text]) => [`${pod}.${name}`, text]),
    ),
  );
  return [
    partSecret(site, part, files, restartDigestOf(part, files)),
    ...workloadsOf(site, [part]).flatMap((name) => workloadManifests(site, name, files)),
  ];
}
