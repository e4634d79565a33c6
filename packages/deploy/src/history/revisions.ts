// The hosts remember what was applied to them, so that a stale copy of the operator's folder can be told from an edit.
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parseApiTokenId } from '@colonnade/contracts';
import { z } from 'zod';
import { HOOKS_DIR_NAME, readTextFiles } from '../config/operator-files.ts';
import { type Installation, isBootstrapTokenRetired } from '../installation.ts';
import { JOB_NAMES } from '../jobs/job.ts';
import { SERVICES } from '../parts.ts';
import { computeDigest } from '../text.ts';

export const MAX_REVISIONS = 50;

/**
 * The digests are salted with this file, which no host has. Otherwise any host could guess a short secret, such as an
 * HSM's PIN.
 */
export const SALT_FILE = 'operator.nk';

const zRevision = z.looseObject({
  id: z.string(),
  serial: z.number(),
  version: z.string(),
  applied_at: z.string(),
  /** The operator's machine and folder. */
  applied_from: z.string(),
  /** A digest of each setting, hook and file. */
  inputs: z.record(z.string(), z.string()),
  /** The public ID of every admin token that has been installed, with the current one last. */
  admin_token_ids: z.array(z.string()).optional(),
});

export type Revision = z.infer<typeof zRevision>;

/** A damaged history counts as empty, because it must never block a deployment. */
export function parseRevisions(text: string): Revision[] {
  try {
    return z.array(zRevision).parse(JSON.parse(text));
  } catch {
    return [];
  }
}

function listSettings(name: string, value: unknown): [string, unknown][] {
  if (value === undefined) return [];
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return [[name, value]];
  return Object.entries(value).flatMap(([key, child]) => listSettings(name ? `${name}.${key}` : key, child));
}

function computeInputs({ config, dir, secrets }: Installation): Revision['inputs'] {
  // These two name paths on the operator's own machine.
  const { ssh: _ssh, release: _release, ...sharedConfig } = config;
  const files = [HOOKS_DIR_NAME, ...[...SERVICES, ...JOB_NAMES].map((name) => `files/${name}`)].flatMap(
    (folder) =>
      readTextFiles(path.join(dir, folder)).map(({ name, text }) => [`${folder}/${name}`, text] as const),
  );
  const salt = secrets.find(SALT_FILE);
  return Object.fromEntries(
    [...listSettings('', sharedConfig), ...files].map(([name, value]) => [
      name,
      computeDigest([salt, value]),
    ]),
  );
}

export const findAdminTokenId = (site: Installation): string | undefined =>
  isBootstrapTokenRetired(site) ? undefined : parseApiTokenId(site.secrets.find('admin-token') ?? '');

/** Adds the folder's current state, unless that is the latest revision already. */
export function appendRevision(site: Installation, revisions: readonly Revision[]): readonly Revision[] {
  const latest = revisions.at(-1);
  const inputs = computeInputs(site);
  const knownIds = latest?.admin_token_ids ?? [];
  const tokenId = findAdminTokenId(site);
  const tokenIds = tokenId === undefined ? knownIds : [...knownIds.filter((id) => id !== tokenId), tokenId];
  if (latest?.version === site.version && isDeepStrictEqual([latest.inputs, knownIds], [inputs, tokenIds]))
    return revisions;
  const revision = {
    id: randomUUID(),
    serial: (latest?.serial ?? 0) + 1,
    version: site.version,
    applied_at: new Date().toISOString(),
    applied_from: `${hostname()}:${site.dir}`,
    inputs,
    admin_token_ids: tokenIds,
  };
  return [...revisions, revision].slice(-MAX_REVISIONS);
}

/**
 * Lists the settings and files that were changed from another folder, and that this one would change back. A value that
 * the hosts haven't had is an edit, so a checkout that is up to date needs no record of its own.
 * @param knownIds the revisions that this folder has applied
 */
export function listUndoneChanges(
  site: Installation,
  revisions: readonly Revision[],
  knownIds: readonly string[],
): string[] {
  const baseIndex = revisions.findLastIndex(({ id }) => knownIds.includes(id));
  const superseded = revisions.slice(Math.max(0, baseIndex), -1);
  const current = revisions.at(-1)?.inputs ?? {};
  const desired = computeInputs(site);
  return Object.keys({ ...current, ...desired }).filter(
    (name) =>
      desired[name] !== current[name] && superseded.some(({ inputs }) => inputs[name] === desired[name]),
  );
}
