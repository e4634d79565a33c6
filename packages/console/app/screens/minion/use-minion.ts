import { quantity } from '@colonnade/contracts/words';
import { useMemo, useState } from 'preact/hooks';
import { call, hasStatus } from '../../api/client.ts';
import { type Loaded, useLoad } from '../../api/load.ts';
import type { Change } from '../../editor/save.ts';
import { address } from '../../lib/address.ts';
import { DAY_MS, HOUR_MS } from '../../lib/format.ts';
import { targetOf } from '../../lib/scopes.ts';
import { useGeneration } from './generation.tsx';
import { type KeyRow, markWaiting, type Pillars, rowsComparedWithNow, rowsOfNow } from './rows.ts';

/** With more pillars than this, names are shown before the values have loaded. */
const MANY_KEYS = 1000;
const CHANGES_SHOWN = '200';
const PREVIEW_TRIES = 3;

export const SPANS = [
  { id: '', label: '12 hours', ms: 12 * HOUR_MS },
  { id: '1h', label: '1 hour', ms: HOUR_MS },
  { id: '7d', label: '7 days', ms: 7 * DAY_MS },
  { id: '30d', label: '30 days', ms: 30 * DAY_MS },
] as const;

type MinionQuery = { master: string; minion_id: string; at?: string };
/** `base` is the state that a preview starts from. It may be newer than what the screen has loaded. */
type Compared = Pillars & { base?: Pillars };

/** Loads a minion's pillars as they are now, at the time given in the URL, or with unsaved changes applied. */
export function useMinion(master: string, id: string, drafts: readonly Change[]) {
  const { at, span: spanId } = address.value.query;
  const span = SPANS.find((one) => one.id === spanId) ?? SPANS[0];
  const asked = { master, minion_id: id };
  const [outline, setOutline] = useState<Pillars>();
  const present = useLoad(
    async (signal) => {
      if (outline === undefined)
        setOutline({
          ...(await call('GET /explain', { query: { ...asked, values: 'omit' }, signal })),
          hasValues: false,
        });
      const [now, history] = await Promise.all([
        explain(asked, [], signal),
        readChanges(asked, span.ms, signal),
      ]);
      return { now, ...history };
    },
    [span],
  );
  const isNow = at === undefined && drafts.length === 0;
  const other = useLoad(
    (signal): Promise<Compared> | undefined => {
      if (isNow) return undefined;
      return at ? explain({ ...asked, at }, [], signal) : preview(asked, drafts, signal);
    },
    [at, drafts],
  );
  const { now, changes = [], gap } = present.data ?? {};
  const { generation, waiting } = useGeneration(now ?? outline);
  const data = useMemo(() => {
    if (now === undefined)
      return isNow && outline && outline.keys.length > MANY_KEYS ? rowsOfNow(outline, []) : undefined;
    if (isNow) return markWaiting(rowsOfNow(now, changes), waiting);
    return (
      other.data &&
      rowsComparedWithNow(other.data, other.data.base ?? now, other.data.at === undefined ? 'draft' : 'past')
    );
  }, [now, outline, other.data, isNow, waiting]);
  const rows: Loaded<KeyRow[]> = { ...(isNow || present.error ? present : other), data };
  const notice =
    now?.hasValues === false ? 'The values are too large to list. Select a pillar to see its value.' : gap;
  const policies = (isNow ? now : other.data)?.policies;
  return { rows, now: now ?? outline, changes, span, notice, policies, generation };
}

/**
 * Reads the changes of the last `spanMs` milliseconds. `gap` explains any that are missing because of the limit or an
 * error.
 */
function readChanges({ master, minion_id: id }: MinionQuery, spanMs: number, signal: AbortSignal) {
  const query = { since: new Date(Date.now() - spanMs).toISOString(), limit: CHANGES_SHOWN };
  return call('GET /masters/:master/minions/:id/changes', { params: { master, id }, query, signal }).then(
    ({ items, next_cursor }) => ({
      changes: items,
      gap: next_cursor && `Only the last ${quantity(items.length, 'change is', 'changes are')} marked.`,
    }),
    (error: Error) => ({ changes: [], gap: `Recent changes are not marked: ${error.message}.` }),
  );
}

/**
 * Loads the pillars with and without the unsaved changes, retrying to get both at the same clock. On a busy estate the
 * clocks may still differ.
 */
async function preview(
  asked: MinionQuery,
  drafts: readonly Change[],
  signal: AbortSignal,
): Promise<Compared> {
  for (let tries = 1; ; tries++) {
    const [changed, base] = await Promise.all([explain(asked, drafts, signal), explain(asked, [], signal)]);
    if (changed.clock === base.clock || tries === PREVIEW_TRIES) return { ...changed, base };
  }
}

/** Loads the minion's pillars. If the values don't fit in one response, loads just the names. */
async function explain(asked: MinionQuery, drafts: readonly Change[], signal: AbortSignal): Promise<Pillars> {
  const changes = drafts.map(({ pillar, value, asOutline }) => ({
    op: 'set' as const,
    ...targetOf(pillar.pillarenv),
    name: pillar.name,
    ...(asOutline ? { outline: value, ...asOutline } : { value }),
  }));
  const ask = async (values: 'show' | 'omit') => {
    const query = { ...asked, values, layers: 'show' } as const;
    const answer =
      changes.length === 0
        ? call('GET /explain', { query, signal })
        : call('POST /explain/preview', { body: { ...query, changes }, signal });
    return { ...(await answer), hasValues: values === 'show' };
  };
  return await ask('show').catch((thrown) => (hasStatus(thrown, 422) ? ask('omit') : Promise.reject(thrown)));
}
