import type { KeyObject } from 'node:crypto';
import {
  hasEncMarker,
  hasNestedEncMarker,
  MERGE_OPTIONS_PILLAR,
  minionEnv,
  parseEnv,
} from '@colonnade/contracts';
import type { SaltBoxData, SaltBoxPillar } from '@colonnade/estate-store/salt-box';
import { looksLikeDefinition } from '@colonnade/policies';
import type { Value } from '@colonnade/value';
import type { AdoptedCollectionTree, AdoptedMinion } from './fleet.ts';
import type { AdoptionLedger, OmittedDocument } from './ledger.ts';
import { decryptSaltBoxPillar } from './secrets.ts';

/** The adopted records that pillars can be assigned to. */
export type AdoptedTargets = {
  tree: AdoptedCollectionTree;
  owner: string | undefined;
  minions: ReadonlyMap<string, AdoptedMinion>;
  templates: ReadonlySet<string>;
  tasks: ReadonlySet<string>;
};

/** The time in milliseconds at which each secret in the estate last changed, keyed by `getPillarKey`. */
export type SecretChangeTimes = ReadonlyMap<string, number>;

const WRONG_ENV = 'its pillarenv does not match its tgt_type';

type Omission = Pick<OmittedDocument, 'verdict' | 'why'>;
type Target = { fields: Record<string, string> } | Omission;

export function getPillarKey({ pillarenv, name }: { pillarenv: string; name: string }): string {
  return `${pillarenv} ${name}`;
}

/**
 * Finds the user who appears most often in the `pillarenv` of collection pillars. In a tie, the user who wrote first
 * wins.
 */
export function findMainAuthor({ pillars, collections }: SaltBoxData): string | undefined {
  const ids = new Set(collections.map(({ id }) => id));
  const authors = pillars.flatMap(({ pillarenv }) => {
    const env = parseEnv(pillarenv);
    return env.kind === 'collection' && ids.has(env.collectionId) ? (env.userSub ?? []) : [];
  });
  const groups = [...Map.groupBy(authors, (author) => author).values()];
  return groups.sort((a, b) => b.length - a.length)[0]?.[0];
}

/** @returns the number of secrets decrypted, and the pillar names in each collection */
export function planPillars(
  ledger: AdoptionLedger,
  source: SaltBoxData,
  targets: AdoptedTargets,
  { key, secretTimes }: { key: KeyObject | undefined; secretTimes: SecretChangeTimes },
): { decrypted: number; names: ReadonlyMap<string, readonly string[]> } {
  const findTarget = createTargetFinder(source, targets);
  const byAge = source.pillars.toSorted((a, b) => a.createdMs - b.createdMs);
  const newest = new Map(byAge.map((pillar) => [getPillarKey(pillar), pillar]));
  const names = new Map([...targets.tree.keys()].map((id) => [id, [] as string[]]));
  let decrypted = 0;

  const convertPillar = (pillar: SaltBoxPillar): { fields: Record<string, Value> } | Omission => {
    const { name, modifiedMs } = pillar;
    if (newest.get(getPillarKey(pillar)) !== pillar)
      return omitAsUnused('a newer pillar has the same name and pillarenv');
    const target = findTarget(pillar);
    if ('why' in target) return target;
    const decryption = decryptSaltBoxPillar(pillar, key);
    if ('why' in decryption) return decryption;
    const { value, wasEncrypted } = decryption;
    if (wasEncrypted) decrypted += 1;
    const reservedUse = findReservedUse(name, value);
    if (reservedUse !== undefined) return omitAsMisfit(reservedUse);
    names.get(target.fields.collection_id ?? '')?.push(name);
    const isSecret = pillar.isSecret || wasEncrypted;
    const secretMs = secretTimes.get(getPillarKey(pillar));
    if (secretMs !== undefined && modifiedMs <= secretMs)
      return { verdict: 'kept', why: 'unchanged in Salt.Box since it was last written here' };
    // With `replace_secrets`, the import would let a plain value replace secret fields.
    if (secretMs !== undefined && !isSecret)
      return omitAsMisfit(
        'it is a plain value, but the estate has a secret with that name; to replace the secret, delete it first',
      );
    // `value` is always treated as data. Markers are interpreted only in `outline`.
    return { fields: { ...target.fields, name, value, is_secret: isSecret } };
  };

  for (const pillar of source.pillars) {
    const origin = { kind: 'pillar', id: pillar.id, name: getPillarKey(pillar) } as const;
    const result = convertPillar(pillar);
    if ('why' in result) ledger.omit(origin, result.verdict, result.why);
    else ledger.admit(origin, { tgt_type: pillar.tgtType, ...result.fields });
  }
  return { decrypted, names };
}

const omitAsUnused = (why: string): Omission => ({ verdict: 'unused', why });
const omitAsMisfit = (why: string): Omission => ({ verdict: 'misfit', why });

/** Returns a reason if Colonnade would treat this plain Salt.Box data as an instruction. */
function findReservedUse(name: string, value: Value): string | undefined {
  if (hasEncMarker(value) || hasNestedEncMarker(value))
    return 'its value has a key "$enc", which Colonnade reserves for encrypted values';
  if (name === MERGE_OPTIONS_PILLAR) return 'Colonnade would read it as merge options';
  return looksLikeDefinition(name, value) ? 'Colonnade would read it as a policy definition' : undefined;
}

/**
 * Finds targets by `pillarenv` alone, as Salt.Box does when it merges. A minion pillar's `tgt_id` may belong to an
 * earlier registration.
 */
function createTargetFinder(source: SaltBoxData, targets: AdoptedTargets): (pillar: SaltBoxPillar) => Target {
  const toMinionEnv = ({ name, master }: { name: string; master: string }) => minionEnv(name, master);
  const registered = new Set(source.minions.map(toMinionEnv));
  const adopted = new Set(Array.from(targets.minions.values(), toMinionEnv));
  const openTasks = new Set(source.tasks.filter(({ hasEnded }) => !hasEnded).map(({ id }) => id));
  const toTarget = (isAdopted: boolean, kind: string, fields: Record<string, string>) =>
    isAdopted ? { fields } : omitAsMisfit(`its ${kind} is not adopted`);

  return ({ tgtType, pillarenv }) => {
    if (tgtType === 'root' && pillarenv === 'base') return { fields: {} };
    const env = parseEnv(pillarenv);
    if (env.kind !== tgtType) return omitAsMisfit(WRONG_ENV);
    switch (env.kind) {
      case 'minion':
        if (!registered.has(pillarenv)) return omitAsUnused('its minion was deleted');
        return toTarget(adopted.has(pillarenv), 'minion', { master: env.master, minion_id: env.minionId });
      case 'collection':
        if (targets.tree.has(env.collectionId) && env.userSub !== (targets.owner ?? ''))
          return omitAsMisfit('its author is not the owner of the tree');
        return toTarget(targets.tree.has(env.collectionId), 'collection', {
          collection_id: env.collectionId,
        });
      case 'task':
        if (!openTasks.has(env.taskId)) return omitAsUnused('its task has ended');
        return toTarget(targets.tasks.has(env.taskId), 'task', { tgt_id: env.taskId });
      case 'task_tpl': {
        const fields = { tgt_id: env.templateId, user: env.userSub };
        return toTarget(targets.templates.has(env.templateId), 'template', fields);
      }
      default:
        return omitAsMisfit(WRONG_ENV);
    }
  };
}
