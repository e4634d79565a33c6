// Styles the sections of a review. What they contain, and in which order, is the same as in the CLI.

import type {
  ChangedRecordRow,
  MinionEffectRow,
  ReviewRow,
  ReviewSection,
} from '@colonnade/api-client/review-sections';
import type { ProposalPlan } from '@colonnade/contracts';
import { describeMinionKey } from '@colonnade/contracts/service-members';
import { type BeforeAfterOutlines, describeMinionsByCollection } from '@colonnade/value/changes';
import { escapeInvisible } from '@colonnade/value/json';
import { canOpenMinion } from '../../api/merge-access.ts';
import { FilterInput } from '../../components/controls.tsx';
import { RevealableSecret } from '../../components/secret.tsx';
import { ValueDiff } from '../../components/value-diff.tsx';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { linkTo, route } from '../../lib/router.ts';
import { isSameValue } from '../../lib/values.ts';
import { describeMembershipOrMove } from './descriptions.ts';

const OPERATION_LABELS = { create: 'Create', update: 'Change', delete: 'Delete' };
const LABELS: Readonly<Record<string, string>> = {
  broken: 'Broken references',
  effects: 'Effects',
  entering: 'Newly protected minions',
};

/** @param proposal the proposal's ID */
export function PlanReviewSections({
  sections,
  proposal,
}: {
  sections: readonly ReviewSection[];
  proposal: string;
}) {
  return sections.map(({ id, title, rows, omittedCount, isAlarming }) => (
    <section key={id} class={isAlarming ? 'sheet alarming' : 'sheet'} aria-label={LABELS[id] ?? title}>
      <header>
        <h2>{title}</h2>
        {id === 'effects' && <FilterInput label="Find a minion" />}
      </header>
      {id === 'effects' ? (
        <FilteredEffects rows={rows.filter((row) => row.kind === 'effect')} />
      ) : (
        <ul>
          {rows.map((row) => (
            <li key={row.kind === 'secret' ? row.secret.pid : undefined}>
              <ReviewRowView row={row} proposal={proposal} />
            </li>
          ))}
        </ul>
      )}
      {omittedCount > 0 && <p class="alarm">Not shown: {formatNumber(omittedCount)} more.</p>}
    </section>
  ));
}

export function ReviewRowView({ row, proposal }: { row: ReviewRow; proposal?: string }) {
  if (row.kind === 'remark') return <p>{escapeInvisible(row.text)}</p>;
  if (row.kind === 'record') return <ChangedRecord {...row} />;
  if (row.kind === 'effect') return <Effect {...row} />;
  const { secret } = row;
  return (
    <>
      <p>
        <b class="mono">{escapeInvisible(secret.name)}</b> in {escapeInvisible(secret.scope)}
      </p>
      <RevealableSecret pid={secret.pid} proposal={proposal} pillar={secret} />
    </>
  );
}

function ChangedRecord({ change, sides }: ChangedRecordRow) {
  const { op, path, scope, secret } = change;
  const sentence = describeMembershipOrMove(change);
  if (sentence !== undefined) return <p>{escapeInvisible(sentence)}</p>;
  const hasValues = sides.before !== undefined || sides.after !== undefined;
  return (
    <>
      <p>
        {OPERATION_LABELS[op]} {path && <b class="mono">{escapeInvisible(path)}</b>}
        {path && ' in '}
        {escapeInvisible(scope)}
      </p>
      {hasValues && <Values {...sides} />}
      {!hasValues && secret !== undefined && (
        <p class="faint">{secret ? 'Secrets are not shown.' : 'The values are not shown.'}</p>
      )}
    </>
  );
}

function Values({ before, after }: BeforeAfterOutlines) {
  const oldSide = before === undefined ? undefined : { outline: before };
  const newSide = after === undefined ? undefined : { outline: after };
  return <ValueDiff before={oldSide} after={newSide} />;
}

function Effect({
  path,
  env,
  affected,
  sides,
  remark,
  isLookup,
  isUncertain,
}: MinionEffectRow & { isUncertain?: boolean }) {
  return (
    <>
      <p>
        <b class="mono">{escapeInvisible(path)}</b>
        {env && ` in the environment ${env}`} {isUncertain && <small class="kind">may apply</small>}
        {remark && (sides ? ` (${remark})` : ` ${escapeInvisible(remark)}`)}
      </p>
      {sides && !isSameValue(sides.before, sides.after) && <Values {...sides} />}
      <Minions affected={affected} isLookup={isLookup} />
    </>
  );
}

/**
 * Whether it could be misleading to say that no minions are affected, because the plan's notes or its withheld
 * minions cover something that its effects leave out.
 */
export function hasUnlistedEffects(plan: ProposalPlan): boolean {
  return (plan.notes.length > 0 || plan.withheld !== undefined) && hasNoEffects(plan);
}

export function hasNoEffects({ effects }: Pick<ProposalPlan, 'effects'>): boolean {
  if (effects === undefined || effects.more) return false;
  const { affected, changes, broken, misfits = [] } = effects;
  return affected + changes.length + broken.length + misfits.length === 0;
}

/** The search keeps every row that may apply to a minion, even if the row does not name it. */
function FilteredEffects({ rows }: { rows: readonly MinionEffectRow[] }) {
  const searchTerm = route.value.query.q?.trim().toLowerCase() ?? '';
  const isNamed = ({ affected }: MinionEffectRow) =>
    searchTerm === '' || affected.minions.some((minion) => minion.toLowerCase().includes(searchTerm));
  const matchingRows = rows.filter(isNamed);
  const uncertainRows = rows.filter(
    (row) => !isNamed(row) && row.affected.count > row.affected.minions.length,
  );
  return (
    <>
      <p role="status">
        {searchTerm && `Matching minions are named in ${formatCount(matchingRows.length, 'row')}. `}
        {uncertainRows.length > 0 &&
          `They may also be in ${formatCount(uncertainRows.length, 'other row')}, because a row names only its first ten minions.`}
      </p>
      <ul>
        {[...matchingRows, ...uncertainRows].map((row, index) => (
          <li>
            <Effect {...row} isUncertain={index >= matchingRows.length} />
          </li>
        ))}
      </ul>
    </>
  );
}

function Minions({ affected, isLookup }: Pick<MinionEffectRow, 'affected' | 'isLookup'>) {
  const { count, minions, new_minion } = affected;
  const coverage = describeMinionsByCollection(affected);
  return (
    <p class="faint">
      {isLookup ? 'May be looked up by ' : coverage !== undefined && 'For '}
      {coverage ?? formatCount(count, 'minion')}
      {minions.map((minion, index) => {
        const [master = '', ...idParts] = minion.split('/');
        const id = idParts.join('/');
        return (
          <>
            {index > 0 ? ', ' : coverage === undefined ? ': ' : '. Minions: '}
            {canOpenMinion({ master, id }) ? (
              <a href={linkTo(['minions', master, id])}>{escapeInvisible(minion)}</a>
            ) : (
              escapeInvisible(describeMinionKey(minion))
            )}
          </>
        );
      })}
      {count > minions.length && ` and ${formatNumber(count - minions.length)} more`}.
      {new_minion && ' It also applies to new minions.'}
    </p>
  );
}
