import type { Installation } from '../../installation.ts';
import type { Part } from '../../parts.ts';
import { listRootKeyIds } from '../../root-key/keys.ts';
import { computeDigest, type FileMap, toYaml } from '../../text.ts';
import { buildManifest, type KubernetesManifest } from './manifest.ts';
import { listCommandPodSecretFiles } from './pods.ts';
import { getSecretName, NO_PRUNE_ANNOTATIONS } from './root-key.ts';

/** A file in `secrets` that lists the ID of every root key that the folder has had. */
const KEY_IDS_FILE = '.root-key-ids';

export const readRecordedRootKeyIds = ({ secrets }: Installation): string[] =>
  secrets.find(KEY_IDS_FILE)?.match(/\S+/gu) ?? [];

/** `kubectl apply` removes a dropped key from `data`, but not from `stringData`. */
export function buildSecret(
  name: string,
  files: Readonly<Record<string, string | Buffer>>,
): KubernetesManifest {
  const data = Object.entries(files).map(([key, text]) => [key, Buffer.from(text).toString('base64')]);
  return buildManifest('v1', 'Secret', name, { data: Object.fromEntries(data) });
}

/**
 * A part's files, with the keys that `buildStartScript` checks.
 * @param filesDigest the digest in the annotation of the part's pods
 */
export function buildPartSecret(
  site: Installation,
  part: Part,
  files: FileMap,
  filesDigest: string,
): KubernetesManifest {
  const name = getSecretName(site, part);
  const metadata = { name, ...(part === 'crypto-kms' && { annotations: NO_PRUNE_ANNOTATIONS }) };
  return { ...buildSecret(name, { ...files, digest: filesDigest, owner: recordOwner(site) }), metadata };
}

/**
 * Returns lines that identify the installation. Any one of them is enough, because every key can be replaced, and a CI
 * job may discard its changes to the folder.
 */
function recordOwner(site: Installation): string {
  const { secrets } = site;
  const recordedIds = readRecordedRootKeyIds(site);
  const ids = [...new Set([...recordedIds, ...listRootKeyIds(site)])];
  if (ids.length > recordedIds.length) secrets.put(KEY_IDS_FILE, ids.join('\n'));
  return [...ids, secrets.nkey('operator').publicKey].join('\n');
}

export function buildOperatorSecretData(site: Installation): FileMap & { digest: string } {
  const files = {
    ...Object.fromEntries(listCommandPodSecretFiles(site).map((name) => [name, site.secrets.get(name)])),
    'colonnade.yaml': toYaml(site.config),
  };
  return { ...files, digest: computeDigest(files) };
}
