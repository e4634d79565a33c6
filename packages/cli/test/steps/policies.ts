import type { CliStep, StepContext } from '../support.ts';

const repositoryArgs = ({ dir }: StepContext) => ['--repository', dir];
const getTechniqueId = ({ own }: StepContext) => `${own('motd')}/1.0`;

/**
 * Steps for techniques, directives and rules. They need `motd/`, `returns.json`, and the minions `web-1` and `db-1` on
 * the master `salt`.
 */
export const POLICY_STEPS: readonly CliStep[] = [
  { command: 'technique init', args: repositoryArgs, shows: /post\.write_technique\.commit/ },
  {
    command: 'technique write',
    args: (context) => [`system/${getTechniqueId(context)}`, 'motd', ...repositoryArgs(context)],
    shows: /^Created /m,
  },
  { command: 'technique check', args: repositoryArgs, shows: /motd\/1\.0 +merged +Message +ok/, reads: true },
  { command: 'technique list', args: () => [], shows: /motd\/1\.0 +merged +Message +ok/, reads: true },
  { command: 'technique reload', args: repositoryArgs, shows: /ok +none/, reads: true },
  {
    command: 'directive create',
    args: (context) => [context.own('hello'), getTechniqueId(context), '--root'],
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
    args: (context) => [getTechniqueId(context), ...repositoryArgs(context), '--yes'],
    shows: /stays loaded/,
    // The hook writes directly to the terminal, so this step needs a real one.
    types: [],
  },
];
