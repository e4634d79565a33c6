import type { Answer } from '@colonnade/api-client';
import { entriesOf, isMapping, objectOf, orderedText, type Value } from '@colonnade/value';
import { isMarker, plainOf } from '@colonnade/value/outline';
import { apiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import {
  allFields,
  type Columns,
  LIMIT_OPTION,
  show,
  showLines,
  showList,
  TARGET_COLUMN,
  targetText,
  textOf,
  valueText,
} from '../terminal/answers.ts';
import { outlineText } from '../terminal/outline-text.ts';
import { clip } from '../terminal/table.ts';
import { PILLAR, PILLAR_ARGUMENT, PILLAR_OR_DELETED, resolvePid, TARGET_OPTIONS } from './target.ts';

export type Version = Answer<'GET /pillars/:pid/versions/:tick'>;
export type Diff = Answer<'GET /pillars/:pid/diff'>;

const OUTLINE_WIDTH = 60;

/** What a pillar was, and what is kept of that. */
export const HISTORY = [
  apiCommand('diff', {
    ...PILLAR_OR_DELETED,
    summary: 'show the last change of a pillar, or compare two versions',
    details:
      'For a secret, it shows only whether the encrypted value changed. A secret field that was set again has another id. "history" shows the clocks.',
    options: {
      ...TARGET_OPTIONS,
      from: { value: 'CLOCK', help: 'the older version (default: the one before --to)' },
      to: { value: 'CLOCK', help: 'the newer version (default: the newest)' },
    },
    examples: [
      ['diff motd --base', 'the last change'],
      ['diff motd --base --from 12', 'against the newest'],
      ['diff motd --base --from 12 --to 42', 'between two'],
    ],
    calls: 'GET /pillars/:pid/diff',
    query: ({ options: { from, to } }) => ({ from, to }),
    shows: (session, answer) => showLines(session, answer, diffLines),
  }),
  defineCommand({
    path: 'history',
    summary: 'list the versions of a pillar, oldest first',
    details:
      'It also works for a deleted pillar. Secrets are masked. A value that was purged is gone. A long outline is cut to the fields that changed: --clock shows all of it.',
    args: PILLAR_ARGUMENT,
    options: {
      ...TARGET_OPTIONS,
      clock: { value: 'N', help: 'only the version of this clock' },
      ...LIMIT_OPTION,
    },
    examples: [
      ['history motd --base --clock 42', 'one version'],
      ['history motd --base', 'every version'],
      ['history 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --limit 5', 'the first five, also of a deleted pillar'],
    ],
    async run(session, given) {
      const { clock, limit } = given.options;
      const pid = await resolvePid(session.api(), given, { orDeleted: true });
      if (clock === undefined)
        return await showList(
          session,
          'GET /pillars/:pid/versions',
          { params: { pid }, limit },
          versionColumns(),
        );
      const version = await session
        .api()
        .call('GET /pillars/:pid/versions/:tick', { params: { pid, tick: clock } });
      await show(session, version, ({ outline, ...rest }) =>
        allFields(outline === undefined ? rest : { ...rest, value: outlineText(outline) }),
      );
    },
  }),
  apiCommand('pillar purge', {
    ...PILLAR,
    summary: 'remove a pillar with all its history, for good',
    details: 'For a deleted pillar, give its pid.',
    examples: [['pillar purge 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --yes', 'without asking']],
    asks: ({ pillar }, pid) => `remove pillar ${pillar} (${pid}) with its history, for good`,
    calls: 'POST /pillars/:pid/purge',
    mayBeMissing: true,
  }),
  apiCommand('pillar purge-history', {
    ...PILLAR,
    summary: 'remove the values of a pillar’s past versions for good',
    details:
      'Use it when a secret was stored as a plain value. For a deleted pillar, give its pid. The command returns when the values are erased from the store. Earlier backups still have them.',
    examples: [['pillar purge-history db_password --collection shop --yes', 'without asking']],
    asks: ({ pillar }, pid) => `empty the past versions of ${pillar} (${pid}), for good`,
    calls: 'POST /pillars/:pid/purge-history',
  }),
  apiCommand('pillar deleted', {
    summary: 'list deleted pillars',
    details: '"pillar restore" brings a deleted pillar back.',
    options: { name: { value: 'NAME', orArgument: true, help: 'only pillars with this name' } },
    examples: [
      ['pillar deleted', 'all that the history still has'],
      ['pillar deleted --name motd', 'where it was, and who deleted it'],
    ],
    calls: 'GET /history/deleted',
    columns: {
      PID: 'pid',
      TARGET: TARGET_COLUMN,
      NAME: 'name',
      DELETED: 'at',
      BY: 'by',
      VALUE: versionValue,
    },
  }),
  apiCommand('retention run', {
    group: 'show how much history is kept, and remove older versions',
    summary: 'remove old versions now',
    examples: [['retention run --yes', 'without asking']],
    asks: () => 'remove for good the versions that the retention does not keep',
    calls: 'POST /history/retention',
  }),
  apiCommand('retention show', {
    summary: 'show how much of the history is kept',
    examples: [['retention show', 'versions and days']],
    calls: 'GET /history/retention',
  }),
];

/** The columns of one table, whose rows come oldest first. */
function versionColumns(): Columns<Version> {
  let previous: Value | undefined;
  const value = (version: Version) => {
    const text = shortValue(version, previous);
    previous = version.outline;
    return text;
  };
  return {
    CLOCK: { right: 'clock' },
    AT: 'at',
    BY: 'by',
    WHAT: 'op',
    NAME: 'name',
    VALUE: { of: value, csv: versionValue },
    REASON: 'reason',
  };
}

/** A long outline is cut. Its unchanged fields go first, so that the rows differ. */
function shortValue(version: Version, previous: Value | undefined): string {
  const { outline } = version;
  const whole = versionValue(version);
  if (outline === undefined || whole.length <= OUTLINE_WIDTH) return whole;
  if (!isMapping(outline) || isMarker(outline) || !isMapping(previous)) return clip(whole, OUTLINE_WIDTH);
  const old = new Map(entriesOf(previous).map(([key, member]) => [key, orderedText(member)]));
  const members = entriesOf(outline);
  const changed = members.filter(([key, member]) => old.get(key) !== orderedText(member));
  if (changed.length === 0 || changed.length === members.length) return clip(whole, OUTLINE_WIDTH);
  return clip(`${valueText({ ...version, outline: objectOf(changed) }).slice(0, -1)}, …}`, OUTLINE_WIDTH);
}

export function versionValue(version: Version): string {
  return version.purged ? '(purged)' : valueText(version);
}

/** The answer of `GET /pillars/:pid/diff` for a person. */
export function diffLines({ from: before, to: after, value_changed, changes, changes_more }: Diff): string[] {
  if (before.clock === after.clock) return [`+++ ${versionText(after)}`, 'no other version to compare with'];
  const text = before.hidden === undefined && after.hidden === undefined ? orderedText : changedText;
  const state =
    value_changed === null
      ? 'a value was purged'
      : value_changed
        ? 'the value has changed'
        : 'the same value';
  return [
    `--- ${versionText(before)}`,
    `+++ ${versionText(after)}`,
    ...(before.pillarenv === after.pillarenv
      ? []
      : [`moved from ${targetText(before)} to ${targetText(after)}`]),
    ...(Boolean(before.hidden) === Boolean(after.hidden) || value_changed === null || after.op === 'delete'
      ? []
      : [after.hidden ? 'it became hidden' : 'it became visible']),
    ...(changes.length > 0
      ? changes.flatMap((change) => changeLines(change, text))
      : [after.op === 'delete' ? 'the pillar was deleted' : state]),
    ...(changes_more ? ['… and more'] : []),
  ];
}

function versionText({ clock, at, by, op, name }: Diff['to']): string {
  return `${name}  clock ${clock}  ${at}  ${op} by ${textOf(by)}`;
}

function changedText(outline: Value): string {
  const plain = plainOf(outline);
  return plain === undefined ? outlineText(outline) : orderedText(plain);
}

function changeLines(
  { path, before, after }: Diff['changes'][number],
  text: (value: Value) => string,
): string[] {
  const place = path === '' ? '' : `${path}: `;
  // Only the state of a recipe is left out of the text.
  if (before !== undefined && after !== undefined && text(before) === text(after))
    return [`~ ${place}${text(after)} has another generated value`];
  const line = (mark: string, value: Value | undefined) =>
    value === undefined ? [] : [`${mark} ${place}${text(value)}`];
  return [...line('-', before), ...line('+', after)];
}
