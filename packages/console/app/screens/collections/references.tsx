// Previews a change to a collection on a sample of its minions, because the API does not check references for such
// changes.
import type { Request } from '@colonnade/api-client/operations';
import type { RulePreview } from '@colonnade/contracts';
import { showName } from '@colonnade/value/json';
import { call, seesEstate } from '../../api/client.ts';
import type { Minion } from '../../api/fleet.ts';
import type { Loaded } from '../../api/load.ts';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { findBroken } from '../minions/compare.ts';
import { readMinion } from '../minions/memberships.tsx';
import { branchOf, type Tree } from './tree.ts';

/** The sample is small because each minion requires a merge. */
const SAMPLE = 10;
const PATHS_SHOWN = 5;

type PreviewRequest = NonNullable<Request<'POST /explain/preview'>['body']>;
/** `tried` out of `total` minions were merged. `broken` lists those that would get no pillar. */
type Trial = {
  total: number;
  tried: number;
  broken: { minion: string; paths: string[] }[];
  warnings: string[];
};

/**
 * Checks the minions that a rule would add to or remove from a collection.
 * @throws ApiError
 */
export async function tryRule(
  collection: string,
  { joining, leaving }: RulePreview,
  signal: AbortSignal,
): Promise<Trial> {
  const suppose = async (key: string): Promise<PreviewRequest> => {
    const [master = '', ...rest] = key.split('/');
    const {
      id,
      collections,
      rule_collections = [],
    } = await readMinion({ master, id: rest.join('/') }, signal);
    const others = rule_collections.filter((one) => one !== collection);
    // Rule-based memberships come first, sorted by ID.
    const byRule = joining.minions.includes(key) ? [...others, collection].sort() : others;
    return { master, minion_id: id, collections: [...new Set([...byRule, ...collections])] };
  };
  const sample = await Promise.all(interleave([joining.minions, leaving.minions]).map(suppose));
  // These warnings would be about adding each minion by hand. The rule's preview has its own.
  return { ...(await tryAll(sample, joining.count + leaving.count, signal)), warnings: [] };
}

/**
 * Checks the minions in and below a collection as if it had a different parent.
 * @throws ApiError
 */
export async function tryMove(
  tree: Tree,
  id: string,
  parent: string | null,
  signal: AbortSignal,
): Promise<Trial> {
  const { collections: counts } = await call('GET /counts', { signal });
  const below = counts.filter((one) => one.minions > 0 && branchOf(tree, one.id).includes(id));
  // Start with the smallest collections, because one without children is certain to have direct members.
  const read = below
    .toSorted((a, b) => a.minions - b.minions)
    .slice(0, SAMPLE)
    .map((one) => call('GET /minions', { query: { collection: one.id, limit: String(SAMPLE) }, signal }));
  const members = (await Promise.all(read)).map(({ items }) => items);
  const moved = { collection_id: id, parent_id: parent };
  const sample = interleave(members, keyOf).map((one) => ({ master: one.master, minion_id: one.id, moved }));
  return await tryAll(sample, below.find((one) => one.id === id)?.minions ?? 0, signal);
}

function keyOf({ master, id }: Pick<Minion, 'master' | 'id'>): string {
  return `${master}/${id}`;
}

/** Draws a sample without duplicates, alternating between the lists so that a long one cannot fill it. */
function interleave<T>(lists: readonly (readonly T[])[], keyOfItem: (item: T) => string = String): T[] {
  const all = Array.from({ length: SAMPLE }, (_, at) =>
    lists.flatMap((list) => list.slice(at, at + 1)),
  ).flat();
  return [...new Map(all.map((item) => [keyOfItem(item), item])).values()].slice(0, SAMPLE);
}

/**
 * Skips minions whose preview fails.
 * @throws ApiError if every preview fails
 */
async function tryAll(sample: readonly PreviewRequest[], total: number, signal: AbortSignal): Promise<Trial> {
  const outcomes = await Promise.allSettled(
    sample.map((body) => call('POST /explain/preview', { body, signal })),
  );
  const merges = outcomes.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  if (merges.length === 0 && outcomes[0]?.status === 'rejected') throw outcomes[0].reason;
  const broken = merges
    .map(({ master, minion_id: id, keys }) => ({ minion: keyOf({ master, id }), paths: findBroken(keys) }))
    .filter(({ paths }) => paths.length > 0);
  const warnings = [...new Set(merges.flatMap((one) => one.warnings ?? []))];
  return { total, tried: merges.length, broken, warnings };
}

/** Warns about minions that would get no pillar, and says how many were checked. */
export function ReferenceCheck({ trial: { data, error, isStale } }: { trial: Loaded<Trial> }) {
  if (!seesEstate())
    return (
      <p class="faint">Your role does not let you check whether this breaks a reference for its minions.</p>
    );
  if (isStale) return <p class="faint">Checking references…</p>;
  if (error) return <p class="alarm">Could not check references: {error.message}.</p>;
  if (data === undefined) return null;
  const { total, tried, broken, warnings } = data;
  const paths = [...new Set(broken.flatMap((one) => one.paths))];
  return (
    <>
      {broken.length > 0 && (
        <p class="alarm" role="alert">
          <b>{formatCount(broken.length, 'minion')} would get no pillar:</b>{' '}
          {broken.map(({ minion }) => showName(minion)).join(', ')}. Broken references:{' '}
          {paths.slice(0, PATHS_SHOWN).map(showName).join(', ')}
          {paths.length > PATHS_SHOWN && ` and ${paths.length - PATHS_SHOWN} more`}.
        </p>
      )}
      {warnings.map((warning) => (
        <p key={warning}>Warning: {warning}</p>
      ))}
      {tried < total ? (
        <p class="faint">
          References were checked for only {formatNumber(tried)} of {formatCount(total, 'minion')}.
        </p>
      ) : (
        tried > 0 && broken.length === 0 && <p class="faint">No references would break.</p>
      )}
    </>
  );
}
