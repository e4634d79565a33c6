import type { OperationResponse } from '@colonnade/api-client';
import { formatScopeName } from '@colonnade/contracts/audit-sentences';
import { isMapping, orderedEntries, stringifyOrdered, toOrderedObject, type Value } from '@colonnade/value';
import { buildValueChangeDisplay, escapeName, formatDiffLine } from '@colonnade/value/changes';
import { formatOutline, isMarker, valueToOutline } from '@colonnade/value/outline';
import { defineApiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { describePillarVersion, describeRetention } from '../descriptions/pillars.ts';
import {
  type Columns,
  fetchAndShowList,
  formatPillarValue,
  formatTarget,
  formatValue,
  getAllFields,
  LIMIT_OPTION,
  showLines,
  showResult,
  showResultWithWarnings,
  TARGET_COLUMN,
} from '../terminal/results.ts';
import { clipToWidth } from '../terminal/table.ts';
import {
  PILLAR_ARGUMENT,
  PILLAR_LOOKUP,
  PILLAR_OR_DELETED_LOOKUP,
  resolvePid,
  TARGET_OPTIONS,
} from './target.ts';

export type PillarVersionResponse = OperationResponse<'GET /pillars/:pid/versions/:tick'>;
export type PillarDiff = OperationResponse<'GET /pillars/:pid/diff'>;

const OUTLINE_WIDTH = 60;

export const HISTORY_COMMANDS = [
  defineApiCommand('diff', {
    ...PILLAR_OR_DELETED_LOOKUP,
    summary: 'show the last change of a pillar, or compare two versions',
    details:
      'For a secret, this shows only whether the encrypted value changed. A secret field gets a new ID each time it is set. Use "history" to find the clocks.',
    options: {
      ...TARGET_OPTIONS,
      from: { value: 'CLOCK', help: 'the older version (default: the one before --to)' },
      to: { value: 'CLOCK', help: 'the newer version (default: the newest)' },
    },
    examples: [
      ['diff motd --base', 'the last change'],
      ['diff motd --base --from 12', 'compare with the newest version'],
      ['diff motd --base --from 12 --to 42', 'compare two versions'],
    ],
    calls: 'GET /pillars/:pid/diff',
    query: ({ options: { from, to } }) => ({ from, to }),
    print: (session, diff) => showLines(session, diff, formatPillarDiff),
  }),
  defineCommand({
    path: 'history',
    summary: 'list the versions of a pillar, oldest first',
    details:
      'Also works for deleted pillars. Secrets are masked, and purged values are gone. Long structured values are trimmed to the fields that changed; use --clock to see the whole value.',
    args: PILLAR_ARGUMENT,
    options: {
      ...TARGET_OPTIONS,
      clock: { value: 'N', help: 'only the version at this clock' },
      ...LIMIT_OPTION,
    },
    examples: [
      ['history motd --base --clock 42', 'one version'],
      ['history motd --base', 'every version'],
      [
        'history 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --limit 5',
        'the first five versions, even if the pillar is deleted',
      ],
    ],
    async run(session, input) {
      const { clock, limit } = input.options;
      const pid = await resolvePid(session.api(), input, { orDeleted: true });
      if (clock === undefined)
        return await fetchAndShowList(
          session,
          'GET /pillars/:pid/versions',
          { params: { pid }, limit },
          createVersionColumns(),
        );
      const version = await session
        .api()
        .call('GET /pillars/:pid/versions/:tick', { params: { pid, tick: clock } });
      await showResult(
        session,
        version,
        ({ outline, ...rest }) =>
          getAllFields(outline === undefined ? rest : { ...rest, value: formatOutline(outline) }),
        describePillarVersion,
      );
    },
  }),
  defineApiCommand('pillar purge', {
    ...PILLAR_LOOKUP,
    summary: 'permanently remove a pillar and all its history',
    details: 'For a deleted pillar, specify its pid.',
    examples: [['pillar purge 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --yes', 'without asking']],
    confirmation: ({ pillar }, pid) => `permanently remove pillar ${pillar} (${pid}) and its history`,
    calls: 'POST /pillars/:pid/purge',
    allowMissing: true,
  }),
  defineApiCommand('pillar purge-history', {
    ...PILLAR_LOOKUP,
    summary: 'permanently erase the values of a pillar’s past versions',
    details:
      'Use this if a secret was stored as a plain value. For a deleted pillar, specify its pid. The command returns once the values are erased from the store, but existing backups still contain them.',
    examples: [['pillar purge-history db_password --collection shop --yes', 'without asking']],
    confirmation: ({ pillar }, pid) => `permanently erase the past values of ${pillar} (${pid})`,
    calls: 'POST /pillars/:pid/purge-history',
  }),
  defineApiCommand('pillar deleted', {
    summary: 'list deleted pillars',
    details: '"pillar restore" brings a deleted pillar back.',
    options: { name: { value: 'NAME', orArgument: true, help: 'only pillars with this name' } },
    examples: [
      ['pillar deleted', 'every deleted pillar still in the history'],
      ['pillar deleted --name motd', 'where it was, and who deleted it'],
    ],
    calls: 'GET /history/deleted',
    columns: {
      PID: 'pid',
      TARGET: TARGET_COLUMN,
      NAME: 'name',
      DELETED: 'at',
      BY: 'by',
      VALUE: formatVersionValue,
    },
  }),
  defineApiCommand('retention run', {
    group: 'show how much history is kept, and remove older versions',
    summary: 'remove old versions now',
    options: { 'trust-date': { help: 'go by the server’s date, even after a jump or a long stop' } },
    examples: [['retention run --yes', 'without asking']],
    confirmation: () => 'permanently remove the versions that are past retention',
    calls: 'POST /history/retention',
    query: ({ options }) => ({ trust_date: options['trust-date'] ? ('true' as const) : undefined }),
    print: showResultWithWarnings,
  }),
  defineApiCommand('retention show', {
    summary: 'show how much history is kept',
    examples: [['retention show', 'versions and days']],
    calls: 'GET /history/retention',
    describe: describeRetention,
  }),
];

/** Creates the columns for a single table. They remember the previous row, so rows must be ordered oldest first. */
function createVersionColumns(): Columns<PillarVersionResponse> {
  let previousOutline: Value | undefined;
  const formatValueCell = (version: PillarVersionResponse) => {
    const text = formatShortValue(version, previousOutline);
    previousOutline = version.outline;
    return text;
  };
  let previousVersion: PillarVersionResponse | undefined;
  const describeOperation = (version: PillarVersionResponse) => {
    const text =
      version.op === 'move' && previousVersion !== undefined
        ? describeMove(previousVersion, version)
        : version.op;
    previousVersion = version;
    return text;
  };
  const getOp = (version: PillarVersionResponse) => version.op;
  const getReason = (version: PillarVersionResponse) => formatValue(version.reason);
  return {
    CLOCK: { right: 'clock' },
    AT: 'at',
    BY: 'by',
    WHAT: { format: describeOperation, piped: getOp, csv: getOp },
    NAME: 'name',
    VALUE: { format: formatValueCell, csv: formatVersionValue },
    REASON: { format: formatReasonWithEmergency, piped: getReason, csv: getReason },
  };
}

function describeMove(from: PillarVersionResponse, to: PillarVersionResponse): string {
  return from.pillarenv === to.pillarenv
    ? `rename from ${escapeName(from.name)}`
    : `move from ${formatScopeName(from.pillarenv)}`;
}

function formatReasonWithEmergency({ reason, emergency }: PillarVersionResponse): string {
  return emergency === undefined ? formatValue(reason) : `emergency ${emergency}: ${formatValue(reason)}`;
}

/** Truncates a long outline, dropping unchanged fields first so that each row shows what changed. */
function formatShortValue(version: PillarVersionResponse, previous: Value | undefined): string {
  const { outline } = version;
  const fullText = formatVersionValue(version);
  if (outline === undefined || fullText.length <= OUTLINE_WIDTH) return fullText;
  if (!isMapping(outline) || isMarker(outline) || !isMapping(previous))
    return clipToWidth(fullText, OUTLINE_WIDTH);
  const previousTexts = new Map(
    orderedEntries(previous).map(([key, member]) => [key, stringifyOrdered(member)]),
  );
  const members = orderedEntries(outline);
  const changed = members.filter(([key, member]) => previousTexts.get(key) !== stringifyOrdered(member));
  if (changed.length === 0 || changed.length === members.length) return clipToWidth(fullText, OUTLINE_WIDTH);
  return clipToWidth(
    `${formatPillarValue({ ...version, outline: toOrderedObject(changed) }).slice(0, -1)}, …}`,
    OUTLINE_WIDTH,
  );
}

export function formatVersionValue(version: PillarVersionResponse): string {
  return version.purged ? '(purged)' : formatPillarValue(version);
}

/** Formats the response of `GET /pillars/:pid/diff` for display. */
export function formatPillarDiff(diff: PillarDiff): string[] {
  const { from: before, to: after, value_changed, changes, changes_more } = diff;
  if (before.clock === after.clock)
    return [`+++ ${formatVersionHeading(after)}`, 'no other version to compare with'];
  const hasMarkers = before.hidden !== undefined || after.hidden !== undefined;
  const lines = [`--- ${formatVersionHeading(before)}`, `+++ ${formatVersionHeading(after)}`];
  if (before.pillarenv !== after.pillarenv)
    lines.push(`moved from ${formatTarget(before)} to ${formatTarget(after)}`);
  if (Boolean(before.hidden) !== Boolean(after.hidden) && value_changed !== null && after.op !== 'delete')
    lines.push(after.hidden ? 'it became hidden' : 'it became visible');
  if (changes.length === 0)
    lines.push(after.op === 'delete' ? 'the pillar was deleted' : describeEmptyDiff(diff));
  const changeLines = changes.flatMap((change) => formatChangeLines(change, hasMarkers));
  return [...lines, ...changeLines, ...(changes_more ? ['… and more'] : [])];
}

/** Sums up a diff that lists no changes. `value_changed` is also true for a secret that was only encrypted again. */
function describeEmptyDiff({ from, to, value_changed, changes_more }: PillarDiff): string {
  if (value_changed === null) return 'a value was purged';
  if (changes_more) return 'the value has changed';
  const isWholeSecret = ({ is_secret, hidden }: PillarDiff['to']) => is_secret && hidden === undefined;
  // Equal outlines have equal values, because a secret field gets a new ID whenever it is set.
  if (!value_changed || !(isWholeSecret(from) || isWholeSecret(to))) return 'the same value';
  if (!isWholeSecret(to)) return "it is no longer encrypted as a whole, so the values can't be compared";
  if (!isWholeSecret(from)) return "it was encrypted as a whole, so the values can't be compared";
  return "the secret may have been replaced; encrypted values can't be compared";
}

function formatVersionHeading({ clock, at, by, op, name }: PillarDiff['to']): string {
  return `${name}  clock ${clock}  ${at}  ${op} by ${formatValue(by)}`;
}

function formatChangeLines(
  { path, before, after }: PillarDiff['changes'][number],
  hasMarkers: boolean,
): string[] {
  const normalizeSide = (side: Value | undefined) =>
    side === undefined || hasMarkers ? side : valueToOutline(side);
  const { inline, lines, note } = buildValueChangeDisplay({
    before: normalizeSide(before),
    after: normalizeSide(after),
  });
  const prefix = path === '' ? '' : `${escapeName(path)}: `;
  const noteLines = note === undefined ? [] : [`~ ${prefix}${note}`];
  if (inline === undefined)
    return [
      ...(noteLines.length > 0 || path === '' ? noteLines : [`~ ${escapeName(path)}`]),
      ...lines.map(formatDiffLine),
    ];
  const formatLine = (sign: string, text: string | undefined) =>
    text === undefined ? [] : [`${sign} ${prefix}${text}`];
  return [...formatLine('-', inline.before), ...formatLine('+', inline.after), ...noteLines];
}
