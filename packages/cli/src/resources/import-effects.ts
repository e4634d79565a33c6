import type { OperationResponse } from '@colonnade/api-client';
import { buildReviewSections } from '@colonnade/api-client/review-sections';
import {
  decodeTree,
  describeMinionKey,
  formatQuantity,
  toTolerantSchema,
  zEffects,
  zPlanOutcome,
} from '@colonnade/contracts';
import { stringifyOrdered, type Value } from '@colonnade/value';
import { effectValueToOutline } from '@colonnade/value/changes';
import { formatOutline, outlineToValue } from '@colonnade/value/outline';
import { formatReviewSections, formatSections } from '../files/plan-view.ts';
import type { Session } from '../session.ts';
import { showTable } from '../terminal/results.ts';

type Effects = NonNullable<OperationResponse<'POST /import'>['effects']>;
type Row = Effects['changes'][number] & { reason?: string };

const MAX_MINIONS_SHOWN = 3;

/** Shows how an import affects minions, with broken references first. People get a plan's rows, and scripts a table. */
export async function showImportEffects(
  session: Session,
  rawEffects: Effects,
  rawOutcome: OperationResponse<'POST /import'>['outcome'],
): Promise<void> {
  const { out } = session;
  const effects = decodeTree(toTolerantSchema(zEffects), rawEffects);
  const outcome = rawOutcome && decodeTree(toTolerantSchema(zPlanOutcome), rawOutcome);
  if (out.isTerminal && !session.csv)
    for (const line of formatSections(
      formatReviewSections(buildReviewSections({ effects, outcome }), { values: true }),
    ))
      await out.line(line);
  else await showAsTable(session, rawEffects);
  if (effects.affected === 0) out.note('the change affects no existing minion');
  if (effects.broken.length > 0)
    out.note('warning: a minion with a broken reference gets an error instead of its pillar');
}

async function showAsTable(session: Session, { affected, changes, broken, more }: Effects): Promise<void> {
  if (affected > 0) session.out.note(`effects on ${formatQuantity(Number(affected), 'minion')}`);
  if (broken.length + changes.length === 0) return;
  await showTable<Row>(session, [...broken, ...changes], {
    PATH: ({ path, env }) => (env === undefined ? path : `${path} (in ${env})`),
    BEFORE: ({ before }) => formatSide(before),
    AFTER: formatAfter,
    COUNT: { right: 'count' },
    MINIONS: formatMinions,
  });
  if (more) session.out.note('… and more');
}

function formatAfter({ after, secret, reason }: Row): string {
  if (reason !== undefined) return `broken: ${reason}`;
  return secret === undefined ? formatSide(after) : `${formatSide(after)} (secret ${secret})`.trimStart();
}

function formatMinions({ minions, count, new_minion }: Row): string {
  const ellipsis = count > MAX_MINIONS_SHOWN ? ['…'] : [];
  return [
    ...minions.slice(0, MAX_MINIONS_SHOWN).map(describeMinionKey),
    ...ellipsis,
    ...(new_minion ? ['new minions'] : []),
  ].join(', ');
}

/** Formats a value as JSON, unless only an outline can express it. */
function formatSide(side: Value | undefined): string {
  const outline = effectValueToOutline(side);
  if (outline === undefined) return '';
  const plain = outlineToValue(outline);
  return plain === undefined ? formatOutline(outline) : stringifyOrdered(plain);
}
