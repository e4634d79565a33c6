import { mayBeWithheld } from '@colonnade/api-client/lookups';
import type { ExplainResponse } from '@colonnade/contracts';
import { getLookupName, parseLookupPillarName } from '@colonnade/contracts/lookup-names';
import type { Value } from '@colonnade/value/json';
import { isGeneratedPillarName } from '@colonnade/value/outline';
import type { ListItem } from '../../api/client.ts';
import { describeRelativeToShownValue, formatChange } from '../../lib/changes.ts';
import { toPolicyDefinitionSummary } from '../../lib/policies.ts';
import { describeScope } from '../../lib/scopes.ts';
import { isSameValue, type ValueHolder } from '../../lib/values.ts';
import { describeChange } from './change-note.ts';
import { createLatestChangePredicate } from './latest-change.ts';

type Key = ExplainResponse['keys'][number];
type Layer = Key['winner'];
export type MinionPillarChange = ListItem<'GET /masters/:master/minions/:id/changes'>;
/** `hasValues` is false while only the names are loaded, or if the values are too large for one response. */
export type MinionPillars = ExplainResponse & { hasValues: boolean };

export type MinionPillarRow = {
  name: string;
  /** Undefined if the minion does not have the pillar at the time shown. */
  shown: ValueHolder | undefined;
  /** The winning layer comes first. */
  layers: Layer[];
  /** Whether the layers are merged, in which case `paths` says which layer provides each nested key. */
  isMerged?: boolean;
  /** For a lookup secret: the environments that get another value than the one shown. */
  lookupEnvs?: string[];
  paths?: Key['paths'];
  /** Why the row is listed at the top. `note` is shown next to its value. */
  tone?: 'fresh' | 'past' | 'draft';
  note?: string;
  /** The last change that determined the value. */
  change?: MinionPillarChange;
  /** Whether the pillar has been saved but is still waiting for a generation to deliver it to the minion. */
  isWaiting?: boolean;
};

/** Whether the minion may get a pillar although it has no row. An environment's value never has one. */
export function mayBeUnlisted(
  { withheld, lookups }: Pick<ExplainResponse, 'withheld' | 'lookups'>,
  name: string,
): boolean {
  if (parseLookupPillarName(name)?.env !== undefined) return true;
  return mayBeWithheld(withheld, name) || (Boolean(lookups?.omitted) && getLookupName(name) !== undefined);
}

/** Builds rows for the current pillars. Recently changed ones come first, newest on top. */
export function buildCurrentRows(
  current: MinionPillars,
  changes: readonly MinionPillarChange[],
): MinionPillarRow[] {
  const rows = indexRowsByName(current);
  const changed = new Map<string, MinionPillarRow>();
  const getRank = (location: { pillarenv: string } | undefined) =>
    current.scopes.indexOf(location?.pillarenv ?? '');
  const relevantChanges = changes.filter(
    ({ clock, name }) => clock <= current.clock && !isGeneratedPillarName(name),
  );
  const isLatest = createLatestChangePredicate(relevantChanges);
  for (const change of relevantChanges) {
    // A rename or move also removes the pillar from its old location.
    for (const location of change.op === 'move' && change.previous ? [change, change.previous] : [change]) {
      if (!rows.has(location.name) && mayBeUnlisted(current, location.name)) continue;
      const row = rows.get(location.name) ?? buildMissingRow(location.name);
      const minRank = row.isMerged ? 0 : Math.max(0, getRank(row.layers[0]));
      if (changed.has(row.name) || getRank(location) < minRank) continue;
      const layer = describeScope(change.pillarenv).short;
      const note = describeChange(row, change, layer, isLatest(change, row.name));
      changed.set(row.name, { ...row, change, tone: 'fresh', note });
    }
  }
  return [...changed.values(), ...[...rows.values()].filter(({ name }) => !changed.has(name))];
}

/**
 * Marks the pillars that are waiting for a generation, and adds rows for deleted pillars that the minion still gets.
 */
export function markRowsAwaitingGeneration(
  rows: MinionPillarRow[],
  waiting: ReadonlySet<string>,
): MinionPillarRow[] {
  if (waiting.size === 0) return rows;
  const names = new Set(rows.map(({ name }) => name));
  const deleted = [...waiting].filter((name) => !names.has(name)).map(buildMissingRow);
  return [...rows, ...deleted].map((row) => (waiting.has(row.name) ? { ...row, isWaiting: true } : row));
}

/** Builds rows for a past time or a preview. Those that differ from the current state come first. */
export function buildPastOrPreviewRows(
  other: MinionPillars,
  current: MinionPillars,
  tone: 'past' | 'draft',
): MinionPillarRow[] {
  const otherRows = indexRowsByName(other);
  const currentRows = indexRowsByName(current);
  const knownNames = [...currentRows.keys()].filter((name) => !mayBeUnlisted(other, name));
  const rows = [...new Set([...otherRows.keys(), ...knownNames])].map((name): MinionPillarRow => {
    const row = otherRows.get(name) ?? buildMissingRow(name);
    const currentRow = currentRows.get(name);
    if (currentRow === undefined && mayBeUnlisted(current, name)) return row;
    if (currentRow?.shown === undefined)
      return { ...row, tone, note: tone === 'draft' ? 'new' : 'is gone now' };
    const isPlainAndSame = !row.shown?.is_secret && isSameValue(row.shown?.value, currentRow.shown.value);
    // A reference changes when its target does, even though its own version stays the same.
    const hasSameResolvedValues = isSameValue(getResolvedValues(row), getResolvedValues(currentRow));
    if (isPlainAndSame || (hasSameResolvedValues && getVersionKey(row) === getVersionKey(currentRow)))
      return row;
    const isDraft = tone === 'draft' && row.shown !== undefined;
    const note = isDraft
      ? formatChange(currentRow.shown, row.shown ?? {})
      : describeRelativeToShownValue(row.shown ?? {}, 'is now', currentRow.shown);
    return { ...row, tone, note };
  });
  return [...rows.filter((row) => row.tone), ...rows.filter((row) => !row.tone)];
}

/** Rules, directives and techniques come last. */
function indexRowsByName({ keys, hasValues }: MinionPillars): Map<string, MinionPillarRow> {
  const rows = keys.map(
    ({ name, value, is_secret, purged, winner, overrode, merge, paths, fields, hidden, lookup_envs }) => ({
      name,
      ...(lookup_envs && { lookupEnvs: lookup_envs }),
      shown: fields
        ? {
            fields,
            hidden,
            is_secret: fields.some((field) => field.is_secret),
            outline: merge ? undefined : winner.outline,
          }
        : { value: hasValues ? value : undefined, is_secret, purged, hidden },
      layers: [winner, ...overrode],
      isMerged: merge !== undefined,
      paths: fields ? undefined : paths,
    }),
  );
  const ordered = [
    ...rows.filter((row) => !isPolicyDefinitionRow(row)),
    ...rows.filter(isPolicyDefinitionRow),
  ];
  return new Map(ordered.map((row) => [row.name, row]));
}

/** Whether a row is a rule, directive or technique. */
export function isPolicyDefinitionRow({ name, shown }: MinionPillarRow): boolean {
  return toPolicyDefinitionSummary(name, shown) !== undefined;
}

/** Returns a row for a pillar that the minion does not get. */
export function buildMissingRow(name: string): MinionPillarRow {
  return { name, shown: undefined, layers: [] };
}

function getResolvedValues({ shown }: MinionPillarRow): Value {
  return shown?.fields?.map(({ value }) => value) ?? null;
}

function getVersionKey({ layers, isMerged }: MinionPillarRow): string {
  return layers
    .slice(0, isMerged ? undefined : 1)
    .map(({ pid, version }) => `${pid} ${version}`)
    .join();
}

/**
 * Returns the role that a scope plays for a pillar. `gone` means that the pillar was recently deleted from that scope.
 */
export function getLayerMergeStatus(
  { layers, change, isMerged, isWaiting }: MinionPillarRow,
  scope: string,
): 'won' | 'merged' | 'over' | 'draft' | 'waiting' | 'gone' | 'unset' {
  const index = layers.findIndex(({ pillarenv }) => pillarenv === scope);
  if (index === -1) return change?.op === 'delete' && change.pillarenv === scope ? 'gone' : 'unset';
  if (layers[index]?.change !== undefined) return 'draft';
  if (isMerged) return 'merged';
  if (index > 0) return 'over';
  return isWaiting ? 'waiting' : 'won';
}
