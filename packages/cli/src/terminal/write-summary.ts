// Tells a person what a write did, in a line or two.
import {
  describeServedEnvs,
  describeUsers,
  formatPillarName,
  isLookupPillar,
} from '@colonnade/api-client/lookups';
import {
  decodeTree,
  formatQuantity,
  serviceEnv,
  toTolerantSchema,
  type WriteOutcome,
  zWriteOutcome,
} from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import {
  buildValueChangeDisplay,
  describeMinionsByCollection,
  escapeName,
  formatInlineChange,
} from '@colonnade/value/changes';
import { describeFieldPath, getMarkerTag } from '@colonnade/value/outline';
import type { Session } from '../session.ts';
import { escapeLine } from './escape.ts';

type WrittenPillar = WriteOutcome['pillar'];

/** If the changes need more characters than this, they are only counted. */
const MAX_CHANGES_CHARS = 140;
const LOOKUP_VERBS = { created: 'Created', changed: 'Changed', restored: 'Restored', rotated: 'Rotated' };

/**
 * @param details lines that follow the sentence, such as a new credential. They are never wrapped.
 * @returns false if nothing was printed, because a script is reading or there is no sentence for this result
 */
export async function printWriteSummary(
  session: Session,
  response: ValueObject,
  details: readonly string[] = [],
): Promise<boolean> {
  const { out, formatConfirmation } = session;
  if (!session.isHumanReadable) return false;
  const outcomes = session.outcomes
    .splice(0)
    .map((rawOutcome) => decodeTree(toTolerantSchema(zWriteOutcome), rawOutcome));
  for (const outcome of outcomes) {
    await out.line(escapeLine(describeOutcome(outcome)));
    for (const warning of listWarnings(outcome)) out.note(`warning: ${warning}`);
  }
  if (outcomes.length === 0) {
    if (formatConfirmation === undefined) return false;
    await out.line(escapeLine(formatConfirmation(response)));
  }
  for (const detail of details) await out.line(escapeLine(detail));
  const next = session.suggestNextStep?.(response);
  if (next !== undefined) out.note(`Next: ${next}`);
  return true;
}

/** Returns a line such as `nginx:workers 16 -> 32 in web-shop, for 80 minions`. */
function describeOutcome(outcome: WriteOutcome): string {
  return `${describeAction(outcome)}${describeAffected(outcome)}${describeWithheld(outcome)}`;
}

function describeWithheld({ affected, withheld }: WriteOutcome): string {
  if (withheld === undefined) return '';
  return `; it ${affected?.count ? 'also ' : ''}reaches ${formatQuantity(withheld, 'minion')} with values that your team may not read`;
}

function describeAction(outcome: WriteOutcome): string {
  const { verb, pillar, former: previous = pillar, changes } = outcome;
  const name = formatWrittenName(pillar);
  const location = formatLocation(pillar);
  if (verb === 'deleted') return `Deleted ${name} from ${location}`;
  if (verb === 'moved') return `Moved ${name} from ${formatLocation(previous)} to ${location}`;
  if (verb === 'renamed') return `Renamed ${formatWrittenName(previous)} to ${name} in ${location}`;
  if (
    isLookupPillar(pillar) &&
    isLookupPillar(previous) &&
    changes.every(({ path }) => path === describeFieldPath([], pillar.name))
  )
    return `${LOOKUP_VERBS[verb]} the secret ${name} in ${location}`;
  if (verb === 'rotated')
    return `Rotated ${changes.map(({ path }) => escapeName(path)).join(', ')} in ${location}`;
  if (outcome.former !== undefined)
    return `${verb === 'restored' ? 'Restored: ' : ''}${describeChanges(outcome, previous)} in ${location}`;
  const value = changes[0] && buildValueChangeDisplay(changes[0]).inline?.after;
  const kind =
    pillar.is_whole_secret || isLookupPillar(pillar)
      ? 'the secret '
      : pillar.hidden
        ? 'the hidden pillar '
        : '';
  return `${verb === 'restored' ? 'Restored' : 'Created'} ${kind}${name}${value ? ` = ${value}` : ''} in ${location}`;
}

function formatWrittenName(pillar: WrittenPillar): string {
  return isLookupPillar(pillar) ? formatPillarName(pillar.name) : escapeName(pillar.name);
}

function describeChanges(
  { pillar, changes, changes_more: omittedCount }: WriteOutcome,
  previous: WrittenPillar,
): string {
  const name = escapeName(pillar.name);
  if (pillar.is_whole_secret)
    return `${name} ${previous.is_whole_secret ? '(secret replaced)' : 'is now a secret'}`;
  if (previous.is_whole_secret) return `${name} is no longer encrypted as a whole`;
  const descriptions = changes.map(describeChange);
  const fits =
    descriptions.length === 1 || (omittedCount === 0 && descriptions.join(', ').length <= MAX_CHANGES_CHARS);
  const parts = [
    ...(fits ? descriptions : [`${changes.length + omittedCount} fields of ${name} changed`]),
    ...(pillar.hidden === previous.hidden ? [] : [`${name} is now ${pillar.hidden ? 'hidden' : 'visible'}`]),
  ];
  return parts.join(', ') || `${name} is unchanged`;
}

function describeChange(change: WriteOutcome['changes'][number]): string {
  const { before, after } = change;
  const path = escapeName(change.path);
  const view = buildValueChangeDisplay(change);
  if (after === undefined) return `${path} removed`;
  if (getMarkerTag(after) === '!sealed' && getMarkerTag(before) !== '!sealed')
    return `${path} ${before === undefined ? 'added as' : 'is now'} a secret`;
  if (before === undefined)
    return `${path}${view.inline === undefined ? '' : ` = ${view.inline.after}`} added`;
  if (formatInlineChange(view) !== '') return `${path} ${formatInlineChange(view)}`;
  const count = (role: string) => view.lines.filter((line) => line.role === role).length;
  return `${path} changed (+${count('added')} -${count('removed')} lines)`;
}

function describeAffected({ affected, lookup, withheld, pillar, verb }: WriteOutcome): string {
  if (lookup !== undefined)
    return verb === 'deleted'
      ? `; it had ${formatQuantity(lookup.users, 'known user')} in ${describeServedEnvs(lookup)}`
      : `${lookup.envs.length === 0 ? '' : `, for ${describeServedEnvs(lookup)}`}; ${describeUsers(lookup)}`;
  if (affected === undefined) return '';
  if (affected.count === 0) return withheld === undefined ? '; no minion is affected' : '';
  if (pillar.tgt_type === 'minion' && verb !== 'moved' && affected.count === 1) return '';
  // Naming the pillar's own collection a second time would add nothing.
  const isOwnCollection = affected.collections?.some(
    ({ id }) => pillar.tgt_type === 'collection' && id === pillar.tgt_id,
  );
  const covered =
    isOwnCollection || affected.others
      ? undefined
      : describeMinionsByCollection({ ...affected, minions: [], new_minion: false });
  const minions = covered ?? formatQuantity(affected.count, 'minion');
  // The count for a move or a deletion includes the minions that lose the secret.
  const isLookup = isLookupPillar(pillar) && verb !== 'moved' && verb !== 'deleted';
  return isLookup ? `; it may be looked up by ${minions}` : `, for ${minions}`;
}

function listWarnings({ warnings, repository, pillar }: WriteOutcome): string[] {
  if (repository === undefined) return warnings;
  const owner = repository.id === undefined ? 'a repository' : `the repository ${repository.id}`;
  return [
    ...warnings,
    `${owner} owns ${pillar.name}, so its next apply is refused until someone runs "colonnade pull" and commits the result`,
  ];
}

function formatLocation({ tgt_type, tgt_id, pillarenv }: WrittenPillar): string {
  if (tgt_type === 'root') return pillarenv === 'base' ? 'base' : `environment ${pillarenv}`;
  if (tgt_type === 'collection') return tgt_id;
  if (pillarenv === serviceEnv(tgt_id)) return `service ${tgt_id}`;
  return tgt_type === 'minion' ? `minion ${escapeName(tgt_id)}` : pillarenv;
}
