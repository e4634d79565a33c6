import { authority } from '../../certificates.ts';
import type { Installation } from '../../installation.ts';
import type { Part } from '../../parts.ts';
import { keyIdsOf } from '../../root-key/keys.ts';
import { digest, type Files, toYaml } from '../../text.ts';
import { type Manifest, manifest } from './manifest.ts';
import { operatorSecrets } from './pods.ts';
import { NEVER_PRUNE, secretNameOf } from './root-key.ts';

/** A file in `secrets` that lists the ID of every root key that the folder has had. */
const KEY_IDS_FILE = '.root-key-ids';

export const recordedKeyIds = ({ secrets }: Installation): string[] =>
  secrets.find(KEY_IDS_FILE)?.match(/\S+/gu) ?? [];

/** `kubectl apply` removes a dropped key from `data`, but not from `stringData`. */
export function secret(name: string, files: Files): Manifest {
  const data = Object.entries(files).map(([key, text]) => [key, Buffer.from(text).toString('base64')]);
  return manifest('v1', 'Secret', name, { data: Object.fromEntries(data) });
}

/**
 * A part's files, with the keys that `startScript` checks.
 * @param filesDigest the digest in the annotation of the part's pods
 */
export function partSecret(site: Installation, part: Part, files: Files, filesDigest: string): Manifest {
  const name = secretNameOf(site, part);
  // The last full line of a certificate is part of its signature, so no other certificate has it.
  const ca = (authority(site.secrets).match(/^\S+(?=\s+\S+\s+-----END)/gmu) ?? []).join('\n');
  const metadata = { name, ...(part === 'crypto-kms' && { annotations: NEVER_PRUNE }) };
  return { ...secret(name, { ...files, digest: filesDigest, owner: recordOwner(site), ca }), metadata };
}

/**
 * Returns lines that identify the installation. Any one of them is enough, because every key can be replaced, and a CI
 * job may discard its changes to the folder.
 */
function recordOwner(site: Installation): string {
  const { secrets } = site;
  const recordedIds = recordedKeyIds(site);
  const ids = [...new Set([...recordedIds, ...keyIdsOf(site)])];
  if (ids.length > recordedIds.length) secrets.put(KEY_IDS_FILE, ids.join('\n'));
  return [...ids, secrets.nkey('operator').publicKey].join('\n');
}

export function operatorFiles(site: Installation): Files & { digest: string } {
  const files = {
    ...Object.fromEntries(operatorSecrets(site).map((name) => [name, site.secrets.get(name)])),
    'colonnade.yaml': toYaml(site.description),
  };
  return { ...files, digest: digest(files) };
}
