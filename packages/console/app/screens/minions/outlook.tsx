import { showName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { call, hasStatus, seesEstate } from '../../api/client.ts';
import { type Loaded, useLoad } from '../../api/load.ts';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { describeScope } from '../../lib/scopes.ts';
import { showBriefly } from '../../lib/values.ts';
import { Button } from '../../parts/controls.tsx';
import { comparePillars, findBroken, type Pillar, type PillarChange } from './compare.ts';

/** Kept small so that one long group does not push the others out of view. */
const ROWS_SHOWN = 8;
const BROKEN_SHOWN = 5;
const GROUPS = [
  ['lost', 'Loses'],
  ['changed', 'Gets a different value for'],
  ['gained', 'Gains'],
] as const;

/** A minion and the explicit memberships that it would have. `isNew` means that it is not registered yet. */
type MembershipChange = { master: string; id: string; collections: readonly string[]; isNew?: boolean };
type Found = ReturnType<typeof comparePillars> & {
  broken: string[];
  byRule: string[];
  warnings: string[];
  hasValues: boolean;
};

/** `isSettled` is true once loading has finished. A failed preview does not prevent saving. */
export type MembershipPreview = Loaded<Found> & { isSettled: boolean };

/** Previews what a minion would gain and lose with different memberships. */
export function useOutlook(supposed: MembershipChange | undefined): MembershipPreview {
  const loaded = useLoad(
    (signal) => {
      if (supposed === undefined || !seesEstate()) return undefined;
      // The values may not fit in one response.
      return loadPreview(supposed, 'show', signal).catch((thrown) =>
        hasStatus(thrown, 422) ? loadPreview(supposed, 'omit', signal) : Promise.reject(thrown),
      );
    },
    [JSON.stringify(supposed)],
  );
  return { ...loaded, isSettled: !loaded.isStale };
}

async function loadPreview(
  supposed: MembershipChange,
  values: 'show' | 'omit',
  signal: AbortSignal,
): Promise<Found> {
  const query = { master: supposed.master, minion_id: supposed.id, values };
  const body = { ...query, collections: [...supposed.collections], with_rules: true };
  const [before, after] = await Promise.all([
    supposed.isNew ? { keys: [] } : call('GET /explain', { query, signal }),
    call('POST /explain/preview', { body, signal }),
  ]);
  const hasValues = values === 'show';
  return {
    ...comparePillars(before.keys, after.keys, hasValues),
    broken: findBroken(after.keys),
    byRule: after.rule_collections ?? [],
    warnings: after.warnings ?? [],
    hasValues,
  };
}

/** Lists the pillars that a minion would gain, lose, or get a different value for. */
export function OutlookList({ outlook: { data, error, isStale } }: { outlook: MembershipPreview }) {
  if (!seesEstate())
    return <p class="faint">Your role does not let you see what this minion gains and loses.</p>;
  if (error) return <p class="alarm">Could not preview what the minion gains and loses: {error.message}.</p>;
  if (data === undefined) return isStale ? <p class="faint">Comparing…</p> : null;
  const { broken, byRule, warnings, hasValues } = data;
  const groups = GROUPS.filter(([group]) => data[group].length > 0);
  return (
    <section class="outlook" aria-label="Effects" aria-busy={isStale}>
      {byRule.length > 0 && <p class="faint">By rule, it is in {byRule.map(showName).join(', ')}.</p>}
      {broken.length > 0 && (
        <p class="alarm" role="alert">
          <b>The minion would get no pillar.</b> Broken references:{' '}
          {broken.slice(0, BROKEN_SHOWN).map(showName).join(', ')}
          {broken.length > BROKEN_SHOWN && ` and ${broken.length - BROKEN_SHOWN} more`}.
        </p>
      )}
      {warnings.map((warning) => (
        <p key={warning}>Warning: {warning}</p>
      ))}
      {groups.length === 0 && <p>None of this minion's pillars would change.</p>}
      {groups.map(([group, words]) => (
        <Group key={group} words={words} changes={data[group]} hasValues={hasValues} />
      ))}
    </section>
  );
}

function Group({
  words,
  changes,
  hasValues,
}: {
  words: string;
  changes: PillarChange[];
  hasValues: boolean;
}) {
  const [isWhole, setWhole] = useState(false);
  const title = `${words} ${formatCount(changes.length, 'pillar')}`;
  const show = (pillar: Pillar) =>
    hasValues ? showBriefly(pillar) : `from ${showName(describeScope(pillar.winner.pillarenv).name)}`;
  return (
    <>
      <h4>{title}</h4>
      <ul class="mono" aria-label={title}>
        {(isWhole ? changes : changes.slice(0, ROWS_SHOWN)).map(({ name, before, after }) => (
          <li key={name}>
            <b>{showName(name)}</b>
            {before && <span class="was">{show(before)}</span>}
            {before && after && <i>→</i>}
            {after && <span class="is">{show(after)}</span>}
          </li>
        ))}
      </ul>
      {changes.length > ROWS_SHOWN && (
        <Button class="link" onClick={() => setWhole(!isWhole)}>
          {isWhole ? 'Show fewer' : `Show ${formatNumber(changes.length - ROWS_SHOWN)} more`}
        </Button>
      )}
    </>
  );
}
