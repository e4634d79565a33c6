import type { Answer } from '@colonnade/api-client';
import { quantity } from '@colonnade/contracts';
import { orderedText, type Value } from '@colonnade/value';
import { isScalarTag, markersIn, plainOf } from '@colonnade/value/outline';
import type { Session } from '../session.ts';
import { showTable } from './answers.ts';
import { outlineText } from './outline-text.ts';

type Effects = NonNullable<Answer<'POST /import'>['effects']>;
type Row = Effects['changes'][number] & { reason?: string };

const MINIONS_SHOWN = 3;

/** Shows how a change affects minions, with broken references first. */
export async function showEffects(session: Session, { affected, changes, broken, more }: Effects) {
  session.out.note(
    Number(affected) === 0
      ? 'the change affects no existing minion'
      : `effects on ${quantity(Number(affected), 'minion')}`,
  );
  if (broken.length + changes.length === 0) return;
  await showTable<Row>(session, [...broken, ...changes], {
    PATH: ({ path, env }) => (env === undefined ? path : `${path} (in ${env})`),
    BEFORE: ({ before }) => valueText(before),
    AFTER: afterText,
    COUNT: { right: 'count' },
    MINIONS: minionsText,
  });
  if (more) session.out.note('… and more');
  if (broken.length > 0)
    session.out.note('warning: a minion with a broken reference gets an error instead of its pillar');
}

function afterText({ after, secret, reason }: Row): string {
  if (reason !== undefined) return `broken: ${reason}`;
  return secret === undefined ? valueText(after) : `${valueText(after)} (secret ${secret})`.trimStart();
}

function minionsText({ minions, count, new_minion }: Row): string {
  const rest = Number(count) > MINIONS_SHOWN ? ['…'] : [];
  return [...minions.slice(0, MINIONS_SHOWN), ...rest, ...(new_minion ? ['new minions'] : [])].join(', ');
}

/**
 * Formats a value. One with numeric keys, bytes or large integers arrives as an outline, but all other markers have
 * already been resolved.
 */
function valueText(value: Value | undefined): string {
  if (value === undefined) return '';
  const isOutline = plainOf(value) === undefined && markersIn(value).every(({ tag }) => isScalarTag(tag));
  return isOutline ? outlineText(value) : orderedText(value);
}
