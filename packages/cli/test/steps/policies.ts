import type { Step, StepContext } from '../support.ts';

const repository = ({ dir }: StepContext) => ['--repository', dir];
const technique = ({ own }: StepContext) => `${own('motd')}/1.0`;

/**
 * Steps for techniques, directives and rules. They need `motd/`, `returns.json`, and the minions `web-1` and `db-1` on
 * the master `salt`.
 */
export const POLICY_STEPS: readonly Step[] = [
  { command: 'technique init', args: repository, shows: /post\.write_technique\.commit/ },
  {
    command: 'technique write',
    args: (m) => [`system/${technique(m)}`, 'motd', ...repository(m)],
    shows: /^Created /m,
  },
  { command: 'technique check', args: repository, shows: /motd\/1\.0 +merged +Message +ok/, reads: true },
  { command: 'technique list', args: () => [], shows: /motd\/1\.0 +merged +Message +ok/, reads: true },
  { command: 'technique reload', args: repository, shows: /ok +none/, reads: true },
  {
    command: 'directive create',
    args: (m) => [m.own('hello'), technique(m), '--root'],
    shows: /Created directive\/\w+-hello/,
  },
  {
    command: 'rule set',
    args: ({ own }) => ['base', '--minion', 'web-1', '--master', 'salt', '--directive', own('hello')],
    shows: /rule\/base/,
  },
  {
    command: 'explain',
    args: () => ['web-1', '--master', 'salt'],
    shows: /1\. \w+-motd\/1\.0 \(merged\)\s+base\/\w+-hello "base" > "Message", priority 5/,
    reads: true,
  },
  {
    command: 'minion compliance',
    args: () => ['salt', 'db-1', '--returns', 'returns.json'],
    shows: /no states for db-1: Minion did not return/,
    reads: true,
  },
  {
    command: 'technique delete',
    args: (m) => [technique(m), ...repository(m), '--yes'],
    shows: /stays loaded/,
    // The hook writes directly to the terminal, so this step needs a real one.
    types: [],
  },
];
