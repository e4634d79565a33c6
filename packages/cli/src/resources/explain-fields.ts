import type { Answer } from '@colonnade/api-client';
import { type ExplainedField, isStopName, SECRET_MASK } from '@colonnade/contracts';
import { entriesOf, isMapping, isPlainText, type Value } from '@colonnade/value';
import { isMarker, outlineOf, outlineText, tagOf, writePath, writeReference } from '@colonnade/value/outline';
import { textOf, valueText } from '../terminal/answers.ts';

type Key = Answer<'GET /explain'>['keys'][number];
type Origin = Key['winner'];
type Shown = { showsLayers: boolean; omitsValues: boolean };

/** Longer values, such as certificates, overflow their column instead of widening it. */
const MAX_COLUMN = 40;

/** Formats one row per field: its path, the value the minion gets, and the source of that value. */
export function keyLines(keys: readonly Key[], { showsLayers, omitsValues }: Shown): string[] {
  const groups = keys.map((key) => ({ key, rows: rowsOf(key, omitsValues) }));
  const all = groups.flatMap(({ rows }) => rows);
  const widthOf = (cell: 'path' | 'value') =>
    all.reduce((most, { [cell]: { length } }) => (length > MAX_COLUMN ? most : Math.max(most, length)), 0);
  const [paths, values] = [widthOf('path'), widthOf('value')];
  return groups.flatMap(({ key, rows }) => [
    ...rows.map(({ path, value, source }) => `${path.padEnd(paths)}  ${value.padEnd(values)}  ${source}`),
    ...(showsLayers ? layerLines(key) : []),
  ]);
}

function rowsOf(key: Key, omitsValues: boolean): Record<'path' | 'value' | 'source', string>[] {
  const { name, winner, overrode, purged, hidden } = key;
  const origins = [winner, ...overrode];
  const fields = key.fields?.length ? key.fields : plainFields(key);
  const giving = new Set(fields.flatMap(({ from }) => from));
  const lost = overrode.filter(({ pillarenv }) => !giving.has(pillarenv));
  const scopesText = (environments: readonly string[]) =>
    environments
      .map((one) => originText(origins.find(({ pillarenv }) => pillarenv === one) ?? { pillarenv: one }))
      .join(' and ');
  const notes = [
    ...(lost.length === 0 ? [] : [`, over ${lost.map(originText).join(' and ')}`]),
    ...(hidden
      ? [
          ` (hidden: ${isStopName(name) ? 'the minion gets a partial pillar' : 'available only through references'})`,
        ]
      : []),
  ];
  return fields.map((field) => ({
    path: pathText(name, field.path),
    value: omitsValues ? '' : purged ? '(purged)' : isStopName(name) ? '(stopped)' : fieldValue(field),
    source: `${scopesText(field.from)}${markerText(field)}${notes.join('')}`,
  }));
}

/** Splits a value without markers into fields, because pillar-api does that only for outlines. */
function plainFields({ value, is_secret, winner, overrode, merge, paths = [] }: Key): ExplainedField[] {
  const all = (merge === undefined ? [winner] : [winner, ...overrode])
    .map(({ pillarenv }) => pillarenv)
    .reverse();
  const traced = new Map(paths.map(({ path, from }) => [writePath(path.map(textOf)), from]));
  const split = (part: Value, keys: readonly string[], inherited: string[]): ExplainedField[] => {
    const path = writePath(keys);
    const from = traced.get(path) ?? inherited;
    const members = isMapping(part) && !isMarker(part) ? entriesOf(part) : [];
    if (members.length === 0) return [{ path, value: part, is_secret, from }];
    return members.flatMap(([key, member]) => split(member, [...keys, key], from));
  };
  return split(outlineOf(value), [], all);
}

function layerLines({ winner, overrode, merge }: Key): string[] {
  return [winner, ...overrode].map((origin, i) => {
    const { pid, version, by, at, value, reason } = origin;
    const parts = [
      `${i === 0 ? 'won ' : merge === undefined ? 'over' : 'with'} ${originText(origin)}`,
      ...(pid === null ? [] : [version === undefined ? pid : `${pid} clock ${version}`]),
      ...(by === undefined ? [] : [`by ${textOf(by)} at ${textOf(at)}`]),
      ...(by === undefined || value === undefined ? [] : [valueText(origin)]),
      ...(reason === undefined ? [] : [`reason: ${reason}`]),
    ];
    return `  ${parts.join('  ')}`;
  });
}

function pathText(name: string, path: string): string {
  return path === '' ? writeReference(name) : `${writeReference(name)}:${path}`;
}

/** Quotes a string only if it could be mistaken for another type. */
function fieldValue({ value, is_secret, marker, fault }: ExplainedField): string {
  if (fault !== undefined) return '(broken)';
  if (tagOf(marker) === '!remove') return '(removed)';
  if (is_secret && value === SECRET_MASK) return SECRET_MASK;
  const isBare = typeof value === 'string' && /^[\w/](?:[ -~]*[!-~])?$/u.test(value) && isPlainText(value);
  return isBare ? value : outlineText(value);
}

function markerText({ marker, refers_to: targets = [], fault }: ExplainedField): string {
  const named = targets.map(
    ({ path, from }) => `${path}${from.length === 0 ? '' : ` in ${from.map(scopeText).join(' and ')}`}`,
  );
  return [
    tagOf(marker) === '!generate' ? ', generated' : '',
    named.length === 0 ? '' : `, from ${named.join(', ')}`,
    fault === undefined ? '' : `: ${fault}`,
  ].join('');
}

function originText({ pillarenv, change }: Pick<Origin, 'pillarenv' | 'change'>): string {
  return `${scopeText(pillarenv)}${change === undefined ? '' : ' (not saved)'}`;
}

/** Shortens an environment for display, so `collection:db;user:ann` becomes `collection db`. */
function scopeText(pillarenv: string): string {
  return pillarenv.replace(/^([a-z]+)(?:_id)?:([^;]*).*$/su, '$1 $2');
}
