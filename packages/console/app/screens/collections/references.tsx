// Previews a change to a collection on a sample of its minions, because the API does not check references for such
// changes.
import type { OperationRequest } from '@colonnade/api-client/operations';
import type { RulePreview } from '@colonnade/contracts';
import { describeMinionKey, SERVICES_MASTER } from '@colonnade/contracts/service-members';
import { formatShortList } from '@colonnade/contracts/short-list';
import { formatName } from '@colonnade/value/json';
import { callApi, canReadEstate } from '../../api/client.ts';
import type { Minion } from '../../api/fleet.ts';
import { readMinion } from '../../api/fleet.ts';
import type { LoadState } from '../../api/load.ts';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { findBrokenReferences } from '../minions/compare.ts';
import { readMemberServices } from './member-services.tsx';
import { type CollectionsById, getPathFromRoot } from './tree.ts';

/** The sample is small because each minion requires a merge. */
const SAMPLE_SIZE = 10;
const MAX_PATHS_SHOWN = 5;

type PreviewRequest = NonNullable<OperationRequest<'POST /explain/preview'>['body']>;
/** `checked` out of `total` minions were merged. `broken` lists those that would get no pillar. */
type DryRunResult = {
  total: number;
  checked: number;
  broken: { minion: string; paths: string[] }[];
  warnings: string[];
};

/**
 * Checks the minions that a rule would add to or remove from a collection.
 * @throws ApiError
 */
export async function checkRuleForBrokenReferences(
  collection: string,
  { joining, leaving }: RulePreview,
  signal: AbortSignal,
): Promise<DryRunResult> {
  const buildRequest = async (key: string): Promise<PreviewRequest> => {
    const [master = '', ...rest] = key.split('/');
    const {
      id,
      collections,
      rule_collections = [],
    } = await readMinion({ master, id: rest.join('/') }, signal);
    const others = rule_collections.filter((collectionId) => collectionId !== collection);
    // Rule-based memberships come first, sorted by ID.
    const byRule = joining.minions.includes(key) ? [...others, collection].sort() : others;
    return { master, minion_id: id, collections: [...new Set([...byRule, ...collections])] };
  };
  const sample = await Promise.all(interleave([joining.minions, leaving.minions]).map(buildRequest));
  // These warnings would be about adding each minion by hand. The rule's preview has its own.
  return { ...(await previewSample(sample, joining.count + leaving.count, signal)), warnings: [] };
}

/**
 * Checks the minions and services in and below a collection as if it had a different parent. As in a plan, a service
 * counts as a minion.
 * @throws ApiError
 */
export async function checkMoveForBrokenReferences(
  tree: CollectionsById,
  id: string,
  parent: string | null,
  signal: AbortSignal,
): Promise<DryRunResult> {
  const { collections: counts } = await callApi('GET /counts', { signal });
  const subtree = counts.filter((count) => count.minions > 0 && getPathFromRoot(tree, count.id).includes(id));
  // Start with the smallest collections, because one without children is certain to have direct members.
  const requests = subtree
    .toSorted((a, b) => a.minions - b.minions)
    .slice(0, SAMPLE_SIZE)
    .map((count) =>
      callApi('GET /minions', { query: { collection: count.id, limit: String(SAMPLE_SIZE) }, signal }),
    );
  const members = (await Promise.all(requests)).map(({ items }) => items);
  const subtreeIds = [...tree.keys()].filter((other) => getPathFromRoot(tree, other).includes(id));
  const services = (await readMemberServices(subtreeIds, signal)).map((name) => ({
    master: SERVICES_MASTER,
    id: name,
  }));
  const moved = { collection_id: id, parent_id: parent };
  const sample = [...interleave(members, getMinionKey), ...services.slice(0, SAMPLE_SIZE)].map((minion) => ({
    master: minion.master,
    minion_id: minion.id,
    moved,
  }));
  const minions = subtree.find((count) => count.id === id)?.minions ?? 0;
  return await previewSample(sample, minions + services.length, signal);
}

function getMinionKey({ master, id }: Pick<Minion, 'master' | 'id'>): string {
  return `${master}/${id}`;
}

/** Draws a sample without duplicates, alternating between the lists so that a long one cannot fill it. */
function interleave<T>(lists: readonly (readonly T[])[], getKey: (item: T) => string = String): T[] {
  const interleaved = Array.from({ length: SAMPLE_SIZE }, (_, index) =>
    lists.flatMap((list) => list.slice(index, index + 1)),
  ).flat();
  return [...new Map(interleaved.map((item) => [getKey(item), item])).values()].slice(0, SAMPLE_SIZE);
}

/**
 * Skips minions whose preview fails.
 * @throws ApiError if every preview fails
 */
async function previewSample(
  sample: readonly PreviewRequest[],
  total: number,
  signal: AbortSignal,
): Promise<DryRunResult> {
  const outcomes = await Promise.allSettled(
    sample.map((body) => callApi('POST /explain/preview', { body, signal })),
  );
  const merges = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  if (merges.length === 0 && outcomes[0]?.status === 'rejected') throw outcomes[0].reason;
  const broken = merges
    .map(({ master, minion_id: id, keys }) => ({
      minion: getMinionKey({ master, id }),
      paths: findBrokenReferences(keys),
    }))
    .filter(({ paths }) => paths.length > 0);
  const warnings = [...new Set(merges.flatMap((merge) => merge.warnings ?? []))];
  return { total, checked: merges.length, broken, warnings };
}

/** Warns about minions that would get no pillar, and says how many were checked. */
export function BrokenReferenceCheckNotice({
  dryRun: { data, error, isStale },
}: {
  dryRun: LoadState<DryRunResult>;
}) {
  if (!canReadEstate())
    return (
      <p class="faint">Your role does not let you check whether this breaks a reference for its minions.</p>
    );
  if (isStale) return <p class="faint">Checking references…</p>;
  if (error) return <p class="alarm">Could not check references: {error.message}.</p>;
  if (data === undefined) return null;
  const { total, checked, broken, warnings } = data;
  const paths = [...new Set(broken.flatMap((failure) => failure.paths))];
  return (
    <>
      {broken.length > 0 && (
        <p class="alarm" role="alert">
          <b>{formatCount(broken.length, 'minion')} would get no pillar:</b>{' '}
          {broken.map(({ minion }) => formatName(describeMinionKey(minion))).join(', ')}. Broken references:{' '}
          {formatShortList(paths.map(formatName), MAX_PATHS_SHOWN)}.
        </p>
      )}
      {warnings.map((warning) => (
        <p key={warning}>Warning: {warning}</p>
      ))}
      {checked < total ? (
        <p class="faint">
          References were checked for only {formatNumber(checked)} of {formatCount(total, 'minion')}.
        </p>
      ) : (
        checked > 0 && broken.length === 0 && <p class="faint">No references would break.</p>
      )}
    </>
  );
}
