import type {
  ChangeRow,
  Coverage,
  Effects,
  PlanOutcome,
  ProposalPlan,
  ProposalView,
} from '@colonnade/contracts';
import { describeCoverage, withProtectedMinions } from '@colonnade/value/changes';
import { escapeInvisible, type Value } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { address, linkTo } from '../../lib/address.ts';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { isSame } from '../../lib/values.ts';
import { Filter } from '../../parts/controls.tsx';
import { Difference } from '../../parts/difference.tsx';
import { Secret } from '../../parts/secret.tsx';

const DEEDS = { create: 'Create', update: 'Change', delete: 'Delete' };
const SECRETS = { gained: 'A new secret.', lost: 'A secret is removed.', changed: 'A secret changes.' };

type Change = ProposalView['changes'][number] & Partial<ChangeRow>;
type Who = Pick<Effects['changes'][number], 'path' | 'env' | 'count' | 'minions' | 'new_minion'> & Coverage;

/** Lists the records that a proposal changes. Closed proposals no longer have values. */
export function Changes({ rows, more, hasValues }: { rows: Change[]; more: number; hasValues?: boolean }) {
  return (
    <section class="sheet" aria-label="Changes">
      <h2>Changes</h2>
      <ul>
        {rows.map(withProtectedMinions).map((row) => (
          <li>
            <p>
              {DEEDS[row.op]} {row.path && <b class="mono">{escapeInvisible(row.path)}</b>}
              {row.path && ' in '}
              {escapeInvisible(row.scope)}
            </p>
            {hasValues && <Sides {...row} as={/^(pillar|schema)$/u.test(row.kind) ? 'outline' : 'value'} />}
          </li>
        ))}
      </ul>
      {more > 0 && <p class="alarm">Not shown: {formatCount(more, 'more change')}.</p>}
    </section>
  );
}

/** The secrets that a proposal would write. Users who may reveal them get a button for each. */
export function ProposedSecrets({ id, plan: { secrets = [] } }: { id: string; plan: ProposalPlan }) {
  if (secrets.length === 0) return null;
  return (
    <section class="sheet" aria-label="Proposed secrets">
      <h2>Proposed secrets</h2>
      <ul>
        {secrets.map((secret) => (
          <li key={secret.pid}>
            <p>
              <b class="mono">{escapeInvisible(secret.name)}</b> in {escapeInvisible(secret.scope)}
            </p>
            <Secret pid={secret.pid} proposal={id} place={secret} />
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Everything that the newly protected minions receive. None of it has needed approval before. */
export function NewlyProtected({ effects: { affected, changes, more } }: { effects: Effects }) {
  return (
    <section class="sheet" aria-label="Newly protected minions">
      <h2>Pillars of {formatCount(affected, 'newly protected minion')}</h2>
      <ul>
        {changes.map((row) => (
          <li>
            <RowPath {...row} />
            <Sides after={row.after} as="value" />
            <Minions {...row} />
          </li>
        ))}
      </ul>
      {more && <p class="alarm">Some rows are not shown.</p>}
    </section>
  );
}

/** A titled list of sentences or paths. It shows nothing if there are none. */
export function Lines({ title, lines = [] }: { title: string; lines: readonly string[] | undefined }) {
  if (lines.length === 0) return null;
  return (
    <section class="sheet" aria-label={title}>
      <h2>{title}</h2>
      <ul>
        {lines.map((line) => (
          <li>{escapeInvisible(line)}</li>
        ))}
      </ul>
    </section>
  );
}

function RowPath({ path, env, children }: Who & { children?: ComponentChildren }) {
  return (
    <p>
      <b class="mono">{escapeInvisible(path)}</b>
      {env && ` in the environment ${env}`} {children}
    </p>
  );
}

type SidesProps = { before?: Value; after?: Value; secret?: boolean; as: 'outline' | 'value' };

function Sides({ before, after, secret, as }: SidesProps) {
  if (before === undefined && after === undefined)
    return <p class="faint">{secret ? 'Secrets are not shown.' : 'The values are not shown.'}</p>;
  const [old, fresh] = [before, after].map((side) => (side === undefined ? undefined : { [as]: side }));
  return <Difference before={old} after={fresh} />;
}

/**
 * Whether it could be misleading to say that no minions are affected, because the plan's notes mention something that
 * its effects leave out.
 */
export function hidesEffects({ effects, notes }: ProposalPlan): boolean {
  if (effects === undefined || effects.more || notes.length === 0) return false;
  const { affected, changes, broken, misfits = [] } = effects;
  return affected + changes.length + broken.length + misfits.length === 0;
}

/**
 * Lists the effects on minions. The search keeps every row that may apply to a minion, even if the row does not name
 * it.
 */
export function EffectList({ effects, outcome }: { effects: Effects; outcome?: PlanOutcome | undefined }) {
  const { affected, changes, broken, misfits = [], more } = effects;
  const wanted = address.value.query.q?.trim().toLowerCase() ?? '';
  const fits = (minion: string) => minion.toLowerCase().includes(wanted);
  const all: [Who, ComponentChildren][] = [
    ...broken.map((row) => fault(row, `A reference breaks: ${row.reason}`)),
    ...misfits.map((row) => fault(row, `It breaks the schema of ${row.name} in ${row.scope}: ${row.reason}`)),
    ...changes.map(({ secret, ...row }, index): [Who, ComponentChildren] => [
      { ...outcome?.coverage[index], ...row },
      <>
        {secret && (
          <p>
            {secret === 'lost' && typeof (row.after ?? null) !== 'object'
              ? 'No longer encrypted.'
              : SECRETS[secret]}
          </p>
        )}
        {(!secret || !isSame(row.before, row.after)) && <Sides {...row} as="value" />}
      </>,
    ]),
  ];
  const named = all.filter(([row]) => wanted === '' || row.minions.some(fits));
  const unknown = all.filter(([row]) => wanted && !row.minions.some(fits) && row.count > row.minions.length);
  return (
    <section class="sheet" aria-label="Effects">
      <header>
        <h2>Effects on {formatCount(affected, 'minion')}</h2>
        {all.length > 0 && <Filter label="Find a minion" />}
      </header>
      {all.length === 0 && !more && <p class="faint">No minion's pillar would change.</p>}
      <p role="status">
        {wanted && `Matching minions are named in ${formatCount(named.length, 'row')}. `}
        {unknown.length > 0 &&
          `They may also be in ${formatCount(unknown.length, 'other row')}, because a row names only its first ten minions.`}
      </p>
      <ul>
        {[...named, ...unknown].map(([row, what], index) => (
          <li>
            <RowPath {...row}>{index >= named.length && <small class="kind">may apply</small>}</RowPath>
            {what}
            <Minions {...row} />
          </li>
        ))}
      </ul>
      {more && <p class="alarm">Some rows are not shown or searched, but the counts are complete.</p>}
    </section>
  );
}

function fault(row: Who, text: string): [Who, ComponentChildren] {
  return [row, <p class="alarm">{escapeInvisible(text)}.</p>];
}

function Minions(who: Who) {
  const { count, minions, new_minion } = who;
  const covered = describeCoverage(who);
  return (
    <p class="faint">
      {covered === undefined ? formatCount(count, 'minion') : `For ${covered}`}
      {minions.map((minion, index) => {
        const [master = '', ...id] = minion.split('/');
        return (
          <>
            {index > 0 ? ', ' : covered === undefined ? ': ' : '. Minions: '}
            <a href={linkTo(['minions', master, id.join('/')])}>{escapeInvisible(minion)}</a>
          </>
        );
      })}
      {count > minions.length && ` and ${formatNumber(count - minions.length)} more`}.
      {new_minion && ' It also applies to new minions.'}
    </p>
  );
}
