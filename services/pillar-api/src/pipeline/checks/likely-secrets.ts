import {
  ColonnadeError,
  findLikelySecrets,
  isListedAsNotSecret,
  type ReadableScalar,
} from '@colonnade/contracts';
import { formatShortList } from '@colonnade/contracts/short-list';
import type { PillarDraft } from '@colonnade/estate-store';
import { getDefinitionKind, looksLikeDefinition } from '@colonnade/policies';
import type { Value } from '@colonnade/value';
import { describeFieldPath } from '@colonnade/value/outline';
import {
  type ChangeEntryPoint,
  filterChangesByKind,
  type PillarRecordChange,
} from '../../estate/pipeline-types.ts';
import { getScalarKey, toReadableOutline } from '../../secrets/readable.ts';
import type { ChangeCheck } from './check.ts';

const MAX_PATHS_LISTED = 10;

export const likelySecretCheck: ChangeCheck = {
  name: 'likelySecrets',
  finds: 'a new plain value that looks like a secret, if the client asks for this check',
  reads: 'records',
  async run(_, { door, actor: { notSecret }, proposal, records }) {
    if (notSecret === undefined || proposal !== undefined) return [];
    return filterChangesByKind(records, 'pillar').flatMap(
      (change) => findLikelySecretRefusal(door, change, notSecret) ?? [],
    );
  },
};

export function findLikelySecretRefusal(
  door: ChangeEntryPoint,
  { before, after, isRestored }: PillarRecordChange,
  notSecret: readonly string[],
): { detail: string; error: ColonnadeError } | undefined {
  if (after === undefined || isRestored) return undefined;
  const suspects = findNewLikelySecrets(after.name, toReadableOutline(after), before, notSecret);
  if (suspects.length === 0) return undefined;
  const summary = describeLikelySecrets(after.name, suspects);
  const message = `${summary}. ${advise(door, before, after, suspects)}`;
  const error = new ColonnadeError('unprocessable', message, {
    reason: 'likely_secret',
    details: { summary },
  });
  return { detail: summary, error };
}

/** Lists the likely secrets that the pillar doesn't already hold, and that no glob in `notSecret` covers. */
export function findNewLikelySecrets(
  name: string,
  outline: Value,
  stored: PillarDraft | undefined,
  notSecret: readonly string[],
): ReadableScalar[] {
  const suspects = findSuspects(name, outline).filter(
    (scalar) => !isListedAsNotSecret(notSecret, name, scalar),
  );
  if (suspects.length === 0 || stored === undefined) return suspects;
  // A stored value is a new suspect if only a rename makes it one.
  const storedKeys = new Set(findSuspects(stored.name, toReadableOutline(stored)).map(getScalarKey));
  return suspects.filter((scalar) => !storedKeys.has(getScalarKey(scalar)));
}

function findSuspects(name: string, outline: Value): ReadableScalar[] {
  // A policy's name and a technique's schema only describe secrets, but a directive's parameters could hold one.
  return looksLikeDefinition(name, outline)
    ? findLikelySecrets([], getDefinitionKind(name) === 'directive' ? outline : null)
    : findLikelySecrets([name], outline);
}

export function describeLikelySecrets(name: string, suspects: readonly ReadableScalar[]): string {
  const paths = [...new Set(suspects.map(({ steps }) => describeFieldPath(steps, name)))];
  const verb = paths.length === 1 ? 'looks like a secret' : 'look like secrets';
  return `${formatShortList(paths, MAX_PATHS_LISTED)} ${verb}, and would be stored readable`;
}

function advise(
  door: ChangeEntryPoint,
  before: PillarDraft | undefined,
  after: PillarDraft,
  suspects: readonly ReadableScalar[],
): string {
  const keepPlain = `If it is not a secret, add --not-secret${door === 'import' ? ' with its path' : ''}`;
  if (looksLikeDefinition(after.name, after.value))
    return `A directive can't hold a secret, so pass the name of a secret pillar instead. ${keepPlain}`;
  if (door === 'task') return `To encrypt it, move it to the file for --secrets. ${keepPlain}`;
  if (door === 'import')
    return `To encrypt it, set is_secret: true (yes in a CSV's secret column), write !secret before it, or name a tree's pillar with --secret. ${keepPlain}`;
  if (before !== undefined && before.name !== after.name)
    return `To encrypt it, use "colonnade pillar seal" before you rename it. ${keepPlain}`;
  if (suspects.some(({ steps }) => steps.length > 0))
    return `To encrypt it, mark it with !secret in YAML, or ${before ? 'use "colonnade pillar set --field PATH --secret"' : 'add --secret'}. ${keepPlain}`;
  return before === undefined
    ? `To encrypt it, add --secret, and enter the value at the prompt or on standard input. ${keepPlain}`
    : `To encrypt it, use "colonnade pillar set --field '' --secret". ${keepPlain}`;
}
