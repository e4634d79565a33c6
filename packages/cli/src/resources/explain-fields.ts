import type { OperationResponse } from '@colonnade/api-client';
import { isLookupPillar } from '@colonnade/api-client/lookups';
import { type ExplainedField, isExportStopPillarName, SECRET_MASK } from '@colonnade/contracts';
import { isClearlyNotJson, isMapping, orderedEntries, type Value } from '@colonnade/value';
import {
  formatFieldPath,
  formatOutline,
  formatReference,
  getMarkerTag,
  isMarker,
  valueToOutline,
} from '@colonnade/value/outline';
import { formatPillarValue, formatValue } from '../terminal/results.ts';

type ExplainedKey = OperationResponse<'GET /explain'>['keys'][number];
type Origin = ExplainedKey['winner'];
type DisplayOptions = { showsLayers: boolean; omitsValues: boolean };

/** Longer values, such as certificates, overflow their column instead of widening it. */
const MAX_COLUMN_WIDTH = 40;

/** Formats one row per field: its path, the value the minion gets, and the source of that value. */
export function formatExplainedKeys(
  keys: readonly ExplainedKey[],
  { showsLayers, omitsValues }: DisplayOptions,
): string[] {
  const groups = keys.map((key) => ({ key, rows: buildRows(key, omitsValues) }));
  const allRows = groups.flatMap(({ rows }) => rows);
  const getColumnWidth = (cell: 'path' | 'value') =>
    allRows.reduce(
      (max, { [cell]: { length } }) => (length > MAX_COLUMN_WIDTH ? max : Math.max(max, length)),
      0,
    );
  const pathWidth = getColumnWidth('path');
  const valueWidth = getColumnWidth('value');
  return groups.flatMap(({ key, rows }) => [
    ...rows.map(
      ({ path, value, source }) => `${path.padEnd(pathWidth)}  ${value.padEnd(valueWidth)}  ${source}`,
    ),
    ...(showsLayers ? formatLayerLines(key) : []),
  ]);
}

function buildRows(key: ExplainedKey, omitsValues: boolean): Record<'path' | 'value' | 'source', string>[] {
  const { name, winner, overrode, purged, hidden } = key;
  const origins = [winner, ...overrode];
  const fields = key.fields?.length ? key.fields : splitIntoFields(key);
  const contributingScopes = new Set(fields.flatMap(({ from }) => from));
  const overriddenOrigins = overrode.filter(({ pillarenv }) => !contributingScopes.has(pillarenv));
  const formatScopes = (environments: readonly string[]) =>
    environments
      .map((environment) =>
        formatOrigin(
          origins.find(({ pillarenv }) => pillarenv === environment) ?? { pillarenv: environment },
        ),
      )
      .join(' and ');
  const notes: string[] = [];
  if (overriddenOrigins.length > 0) notes.push(`, over ${overriddenOrigins.map(formatOrigin).join(' and ')}`);
  const otherEnvs = key.lookup_envs?.filter((env) => env !== winner.lookup_env) ?? [];
  const envNote = otherEnvs.length === 0 ? '' : `; has other values for ${otherEnvs.join(', ')}`;
  if (isLookupPillar(key)) notes.push(` (hidden: may be looked up by this minion${envNote})`);
  else if (hidden) {
    const effect = isExportStopPillarName(name)
      ? 'the minion gets a partial pillar'
      : 'available only through references';
    notes.push(` (hidden: ${effect})`);
  }
  return fields.map((field) => ({
    path: formatPath(name, field.path),
    value: omitsValues
      ? ''
      : purged
        ? '(purged)'
        : isExportStopPillarName(name)
          ? '(stopped)'
          : formatFieldValue(field),
    source: `${formatScopes(field.from)}${describeMarker(field)}${notes.join('')}`,
  }));
}

/** Splits a value without markers into fields, because pillar-api does that only for outlines. */
function splitIntoFields({
  value,
  is_secret,
  winner,
  overrode,
  merge,
  paths = [],
}: ExplainedKey): ExplainedField[] {
  const allScopes = (merge === undefined ? [winner] : [winner, ...overrode])
    .map(({ pillarenv }) => pillarenv)
    .reverse();
  const scopesByPath = new Map(paths.map(({ path, from }) => [formatFieldPath(path.map(formatValue)), from]));
  const split = (node: Value, keys: readonly string[], inherited: string[]): ExplainedField[] => {
    const path = formatFieldPath(keys);
    const from = scopesByPath.get(path) ?? inherited;
    const members = isMapping(node) && !isMarker(node) ? orderedEntries(node) : [];
    if (members.length === 0) return [{ path, value: node, is_secret, from }];
    return members.flatMap(([key, member]) => split(member, [...keys, key], from));
  };
  return split(valueToOutline(value), [], allScopes);
}

function formatLayerLines({ winner, overrode, merge }: ExplainedKey): string[] {
  return [winner, ...overrode].map((origin, i) => {
    const { pid, version, by, at, value, reason } = origin;
    const parts = [
      `${i === 0 ? 'won ' : merge === undefined ? 'over' : 'with'} ${formatOrigin(origin)}`,
      ...(pid === null ? [] : [version === undefined ? pid : `${pid} clock ${version}`]),
      ...(by === undefined ? [] : [`by ${formatValue(by)} at ${formatValue(at)}`]),
      ...(by === undefined || value === undefined ? [] : [formatPillarValue(origin)]),
      ...(reason === undefined ? [] : [`reason: ${reason}`]),
    ];
    return `  ${parts.join('  ')}`;
  });
}

function formatPath(name: string, path: string): string {
  return path === '' ? formatReference(name) : `${formatReference(name)}:${path}`;
}

/** Quotes a string only if it could be mistaken for another type. */
function formatFieldValue({ value, is_secret, marker, fault }: ExplainedField): string {
  if (fault !== undefined) return '(broken)';
  if (getMarkerTag(marker) === '!remove') return '(removed)';
  if (is_secret && value === SECRET_MASK) return SECRET_MASK;
  const isBare =
    typeof value === 'string' && /^[\w/](?:[ -~]*[!-~])?$/u.test(value) && isClearlyNotJson(value);
  return isBare ? value : formatOutline(value);
}

function describeMarker({ marker, refers_to: targets = [], fault }: ExplainedField): string {
  const targetTexts = targets.map(
    ({ path, from }) => `${path}${from.length === 0 ? '' : ` in ${from.map(formatScope).join(' and ')}`}`,
  );
  return [
    getMarkerTag(marker) === '!generate' ? ', generated' : '',
    targetTexts.length === 0 ? '' : `, from ${targetTexts.join(', ')}`,
    fault === undefined ? '' : `: ${fault}`,
  ].join('');
}

function formatOrigin(origin: Pick<Origin, 'pillarenv' | 'change' | 'lookup_env'>): string {
  const { pillarenv, change, lookup_env: env } = origin;
  return `${formatScope(pillarenv)}${env === undefined ? '' : ` for ${env}`}${change === undefined ? '' : ' (not saved)'}`;
}

/** Shortens an environment for display, so `collection:db;user:ann` becomes `collection db`. */
function formatScope(pillarenv: string): string {
  return pillarenv.replace(/^([a-z]+)(?:_id)?:([^;]*).*$/su, '$1 $2');
}
