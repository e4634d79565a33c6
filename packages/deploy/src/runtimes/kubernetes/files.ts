import { authority } from '../../certificates.ts';
import { filesOf } from '../../config/files.ts';
import { hostsOf, type Installation, workloadsOf } from '../../installation.ts';
import { PARTS, type Part } from '../../parts.ts';
import { type Files, toYaml } from '../../text.ts';
import { gatewayGroups } from './gateway.ts';
import { type Manifest, manifest } from './manifest.ts';
import { backupAccount, jobs } from './provision.ts';
import { operatorFiles, secret } from './secrets.ts';
import { workloadManifests } from './workloads.ts';

/** All objects of an installation, in named groups. Creates missing secrets. */
export function manifestsOf(site: Installation): [string, Manifest[]][] {
  const name = String(site.description.kubernetes);
  const parts = PARTS.filter((part) => hostsOf(site, part).length > 0);
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  const rotator = secret('tls-rotator-nats', {
    'nkey-seed': site.secrets.nkey('tls-rotator').seed,
    'ca.crt': authority(site.secrets),
  });
  return [
    ['namespace', [manifest('v1', 'Namespace', name, { metadata: { name, labels } })]],
    ...parts.map((part): [string, Manifest[]] => [part, partManifests(site, part)]),
    ...gatewayGroups(site),
    ['backup', [secret('operator', operatorFiles(site)), ...backupAccount(site)]],
    ['operator', [...jobs(site), rotator]],
  ];
}

/** Builds the files of a kustomization. Only `secrets.yaml` contains secrets. */
export function kubernetesFiles(site: Installation, namespace: string): Files {
  const groups = manifestsOf(site);
  const isSecret = ({ kind }: Manifest) => kind === 'Secret';
  const text = (manifests: Manifest[]) => manifests.map(toYaml).join('---\n');
  const files = {
    ...Object.fromEntries(
      groups.map(([name, all]) => [`${name}.yaml`, text(all.filter((one) => !isSecret(one)))]),
    ),
    'secrets.yaml': text(groups.flatMap(([, all]) => all.filter(isSecret))),
  };
  const kustomization = { apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', namespace };
  return { ...files, 'kustomization.yaml': toYaml({ ...kustomization, resources: Object.keys(files) }) };
}

function partManifests(site: Installation, part: Part): Manifest[] {
  const files = Object.fromEntries(
    hostsOf(site, part).flatMap((host, pod) =>
      Object.entries(filesOf(site, { part, host })).map(([name, text]) => [`${pod}.${name}`, text]),
    ),
  );
  return [
    secret(part, files),
    ...workloadsOf(site, [part]).flatMap((name) => workloadManifests(site, name, files)),
  ];
}
