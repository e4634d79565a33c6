// Reads the past of one secret, and of every pillar that could have carried it to a minion.
import {
  ColonnadeError,
  getLookupName,
  missingRecordErrorOptions,
  readOutline,
  toLookupPillarName,
} from '@colonnade/contracts';
import type { EstateStore, PillarVersion } from '@colonnade/estate-store';
import { listReferencedNames, listSecretSourceNames } from '@colonnade/merge';
import { iterateRows } from '../estate/estate.ts';
import { listSecretFieldIds } from './secrets.ts';

export type SecretHistory = {
  /** Oldest first, and never empty. */
  versions: readonly PillarVersion[];
  /** The histories of the pillars that ever referred to it, directly or through others. */
  referrers: readonly (readonly PillarVersion[])[];
  /** The histories of other values with one of those names, which decide what a lookup was answered with. */
  namesakes: readonly (readonly PillarVersion[])[];
  /** The newest version of each other pillar that ever had one of its secret fields. */
  fieldHolders: readonly PillarVersion[];
  /** Whether a pillar with an outline has lost a version that it had in the secret's lifetime. */
  hasLostOutlines: boolean;
};

type Store = Pick<EstateStore, 'listVersions' | 'listOutlinedVersions'>;

/** @throws ColonnadeError `not_found` | `conflict` if no version is a secret */
export async function readSecretVersions(store: Store, pid: string): Promise<readonly PillarVersion[]> {
  const versions = await store.listVersions(pid);
  if (versions.length === 0)
    throw new ColonnadeError(
      'not_found',
      'there is no such pillar, and no history of one',
      missingRecordErrorOptions('pillar'),
    );
  if (!versions.some(({ isSecret }) => isSecret))
    throw new ColonnadeError(
      'conflict',
      'this pillar is not a secret, so every viewer can read it without a reveal: "colonnade pillar impact" lists the minions that get it',
      { reason: 'not_secret' },
    );
  return versions;
}

export async function readSecretHistory(
  store: Store,
  versions: readonly PillarVersion[],
): Promise<SecretHistory> {
  const fieldIds = new Set(versions.flatMap(listSecretFieldIds));
  // A plain reference can't carry a secret, but it could carry the value before that was sealed.
  const listNames = versions.every(({ isSecret }) => isSecret) ? listSecretSourceNames : listReferencedNames;
  const histories = new Map<string, PillarVersion[]>();
  const referrersByName = new Map<string, Set<string>>();
  const fieldHolderPids = new Set<string>();
  const outlined = iterateRows((page) => store.listOutlinedVersions(page));
  for await (const version of outlined) {
    const { pid } = version;
    if (pid === versions[0]?.pid) continue;
    histories.getOrInsert(pid, []).push(version);
    if (listSecretFieldIds(version).some((id) => fieldIds.has(id))) fieldHolderPids.add(pid);
    for (const name of listReferencedNames(version).length > 0 ? listNames(version) : [])
      referrersByName.getOrInsert(toSharedName(name), new Set()).add(pid);
  }
  const names = new Set(versions.map(({ name }) => toSharedName(name)));
  const referrerPids = new Set<string>();
  // The loop also visits the names that it adds.
  for (const name of names)
    for (const pid of referrersByName.get(name) ?? []) {
      referrerPids.add(pid);
      for (const version of histories.get(pid) ?? []) names.add(toSharedName(version.name));
    }
  const isNamesake = ({ pid, name }: PillarVersion) =>
    !referrerPids.has(pid) && getLookupName(name) !== undefined && names.has(toSharedName(name));
  return {
    versions,
    referrers: Array.from(referrerPids, (pid) => histories.get(pid) ?? []),
    namesakes: [...histories.values()].filter((history) => history.some(isNamesake)),
    fieldHolders: [...fieldHolderPids].flatMap((pid) => histories.get(pid)?.at(-1) ?? []),
    hasLostOutlines: histories.values().some((history) => hasLostVersion(history, versions[0]?.tick ?? 0)),
  };
}

/** Whether a secret version that was still current after this tick may have been purged or trimmed. */
function hasLostVersion(history: readonly PillarVersion[], since: number): boolean {
  return history.some(({ op, tick }, i) => {
    const before = history[i - 1];
    return tick > since && (before === undefined ? op !== 'create' : before.purged && before.isSecret);
  });
}

/** A hidden secret reaches a minion only through a reference or a lookup. */
export function wasEverHidden(versions: readonly PillarVersion[]): boolean {
  return versions.some(({ value }) => readOutline(value)?.hidden);
}

/** Within a lookup, a reference to the shared value can mean an environment's own. */
function toSharedName(pillarName: string): string {
  const name = getLookupName(pillarName);
  return name === undefined ? pillarName : toLookupPillarName({ name });
}
