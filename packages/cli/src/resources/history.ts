import { orderedText, type Value, type ValueObject } from '@colonnade/value';
import { apiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import {
  allFields,
  asList,
  asObject,
  type Columns,
  LIMIT_OPTION,
  pillarFields,
  show,
  showLines,
  showList,
  textOf,
  valueText,
} from '../terminal/answers.ts';
import { countOf } from '../terminal/option-values.ts';
import { PILLAR, PILLAR_ARGUMENT, pillarPath, TARGET_OPTIONS } from './target.ts';

const COLUMNS: Columns = {
  ...{ CLOCK: { right: 'clock' }, AT: 'at', BY: 'by', WHAT: 'op', NAME: 'name' },
  VALUE: (version) => (version.purged === true ? '(purged)' : valueText(version)),
};

/** What a pillar was, and what is kept of that. */
export const HISTORY = [
  apiCommand('diff', {
    ...PILLAR,
    summary: 'show what differs between two versions of a pillar',
    details: 'Of a secret only whether it was sealed anew. "history" shows the clocks.',
    options: {
      ...TARGET_OPTIONS,
      from: { value: 'CLOCK', required: true, help: 'the version before' },
      to: { value: 'CLOCK', help: 'the version after (default: the newest)' },
    },
    examples: [
      ['diff motd --root --from 12', 'against the newest'],
      ['diff motd --root --from 12 --to 42', 'between two'],
    ],
    calls: 'GET /pillars/:pid/diff',
    query: ({ options: { from, to } }) => ({ from, to }),
    shows: (session, answer) => showLines(session, answer, diffLines),
  }),
  defineCommand({
    path: 'history',
    summary: 'show what a pillar was, oldest first',
    details: 'Also of a deleted pillar, by its pid. Secrets are masked; what was purged is gone.',
    args: PILLAR_ARGUMENT,
    options: {
      ...TARGET_OPTIONS,
      clock: { value: 'N', help: 'only the version of this clock' },
      ...LIMIT_OPTION,
    },
    examples: [
      ['history motd --root --clock 42', 'one version'],
      ['history motd --root', 'every version'],
      ['history 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --limit 5', 'the first five, also of a deleted pillar'],
    ],
    async run(session, given) {
      const { clock, limit } = given.options;
      const versions = `${await pillarPath(session.api(), given)}/versions`;
      if (clock === undefined) return await showList(session, versions, { limit }, COLUMNS);
      const { value } = await session.api().call('GET', `${versions}/${encodeURIComponent(clock)}`);
      await show(session, value, allFields);
    },
  }),
  apiCommand('pillar purge', {
    ...PILLAR,
    summary: 'remove a pillar with all its history, for good',
    details: 'Also one that was deleted, by its pid.',
    examples: [['pillar purge 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --yes', 'without asking']],
    asks: ({ pillar }, pid) => `remove pillar ${pillar} (${pid}) with its history, for good`,
    calls: 'POST /pillars/:pid/purge',
    mayBeMissing: true,
  }),
  apiCommand('pillar purge-history', {
    ...PILLAR,
    summary: 'remove the values of a pillar’s past versions for good',
    details:
      'Also of a deleted pillar, by its pid. For a secret that was once stored as plain. Answers when the store holds nothing of them any more; backups made before do.',
    examples: [['pillar purge-history db_password --collection shop --yes', 'without asking']],
    asks: ({ pillar }, pid) => `empty the past versions of ${pillar} (${pid}), for good`,
    calls: 'POST /pillars/:pid/purge-history',
  }),
  apiCommand('pillar restore', {
    ...PILLAR,
    summary: 'restore an earlier value of a pillar',
    details: 'Brings a deleted pillar back, by its pid. "history" shows the clocks.',
    options: {
      ...TARGET_OPTIONS,
      clock: { value: 'N', required: true, help: 'of the version, as "history" shows it' },
    },
    examples: [
      ['pillar restore motd --root --clock 42', 'an earlier value'],
      ['pillar restore 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --clock 42', 'one that was deleted'],
    ],
    calls: 'POST /pillars/:pid/restore',
    mayBeMissing: true,
    body: ({ options: { clock } }) => ({ tick: BigInt(countOf('clock', clock)) }),
    fields: pillarFields,
  }),
  apiCommand('retention run', {
    summary: 'remove old versions now',
    examples: [['retention run --yes', 'without asking']],
    asks: () => 'remove what of the history is not kept, for good',
    calls: 'POST /history/retention',
  }),
  apiCommand('retention show', {
    summary: 'show how much of the history is kept',
    examples: [['retention show', 'versions and days']],
    calls: 'GET /history/retention',
  }),
];

function diffLines({ from, to, value_changed, changes, changes_more }: ValueObject): string[] {
  const found = asList(changes);
  const state =
    value_changed === null
      ? 'a value was purged: nobody knows'
      : value_changed
        ? 'the value is another'
        : 'the same value';
  return [
    `--- ${versionText(asObject(from))}`,
    `+++ ${versionText(asObject(to))}`,
    ...(found.length === 0 ? [state] : found.flatMap(changeLines)),
    ...(changes_more === true ? ['… and more'] : []),
  ];
}

function versionText({ clock, at, by, op, name }: ValueObject): string {
  return [name, `clock ${textOf(clock)}`, at, `${textOf(op)} by ${textOf(by)}`]
    .map((one) => textOf(one))
    .join('  ');
}

function changeLines(change: Value): string[] {
  const { path, before, after } = asObject(change);
  const line = (mark: string, value: Value | undefined) =>
    value === undefined ? [] : [`${mark} ${path === '' ? '' : `${textOf(path)}: `}${orderedText(value)}`];
  return [...line('-', before), ...line('+', after)];
}
