import path from 'node:path';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { type CompatibilityRelease, decode, encodeOrdered } from '@colonnade/contracts';
import {
  COLLECTIONS_FILE,
  ORIGIN_FILE,
  POLICY_FILE,
  type PolicyFolders,
  parseOrigin,
  parsePolicy,
  purgePlaintextArchive,
  readIfExists,
  swapFolders,
  writeNextPolicy,
  zPolicyOrigin,
} from './policy-folders.ts';
import { formatPolicy } from './policy-text.ts';

/**
 * Packs a policy folder for the stream that standbys read. The result is deflated, with `generation.json` on the first
 * line and `pillar.json` after it. The pillar always includes its collections, whatever the standby's release or settings.
 * @returns undefined unless the minion's master serves generations, because other policies can be recompiled
 * @throws Error if a file exists but cannot be read
 */
export async function packPolicy(folder: string): Promise<Uint8Array | undefined> {
  const origin = parseOrigin(await readIfExists(path.join(folder, ORIGIN_FILE)));
  if (origin.sources === undefined) return undefined;
  const pillar = await readIfExists(path.join(folder, POLICY_FILE));
  if (pillar === undefined) return undefined;
  const collections = await readIfExists(path.join(folder, COLLECTIONS_FILE));
  const text = collections === undefined ? pillar : formatPolicy(parsePolicy(pillar, collections));
  return deflateRawSync(`${encodeOrdered(zPolicyOrigin, origin)}\n${text}`);
}

/** Unpacks policies and activates them. */
export async function unpackPolicy(
  packed: Uint8Array,
  folders: PolicyFolders,
  compatibility: CompatibilityRelease,
): Promise<void> {
  const content = inflateRawSync(packed).toString();
  const end = content.indexOf('\n');
  const text = content.slice(end + 1);
  await writeNextPolicy(folders, text, decode(zPolicyOrigin, content.slice(0, end)), compatibility);
  await swapFolders(folders);
  await purgePlaintextArchive(folders, text);
}
