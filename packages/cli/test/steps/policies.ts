import type { CliStep, StepContext } from '@colonnade/test-support/cli/harness';

const repositoryArgs = ({ dir }: StepContext) => ['--repository', dir];
const getTechniqueId = ({ uniqueName }: StepContext) => `${uniqueName('motd')}/1.0`;

/**
 * Steps for techniques, directives and rules. They need `motd/`, `returns.json`, and the minions `web-1` and `db-1` on
 * the master `salt`.
 */
export const POLICY_STEPS: readonly CliStep[] = [
  { command: 'technique init', args: repositoryArgs, output: /post\.write_technique\.commit/ },
  {
    command: 'technique write',
    args: (context) => [`system/${getTechniqueId(context)}`, 'motd', ...repositoryArgs(context)],
    output: /^Created /m,
  },
  {
    command: 'technique check',
    args: repositoryArgs,
    output: /motd\/1\.0 +merged +Message +ok/,
    readOnly: true,
  },
  { command: 'technique list', args: () => [], output: /motd\/1\.0 +merged +Message +ok/, readOnly: true },
  { command: 'technique reload', args: repositoryArgs, output: /ok +none/, readOnly: true },
  {
    command: 'directive create',
    args: (context) => [context.uniqueName('hello'), getTechniqueId(context), '--root'],
    output: /Created directive\/\w+-hello/,
  },
  {
    command: 'rule set',
    args: ({ uniqueName }) => [
      'base',
      '--minion',
      'web-1',
      '--master',
      'salt',
      '--directive',
      uniqueName('hello'),
    ],
    output: /rule\/base/,
  },
  {
    command: 'explain',
    args: () => ['web-1', '--master', 'salt'],
    output: /1\. \w+-motd\/1\.0 \(merged\)\s+base\/\w+-hello "base" > "Message", priority 5/,
    readOnly: true,
  },
  {
    command: 'minion compliance',
    args: () => ['salt', 'db-1', '--returns', 'returns.json'],
    output: /no states for db-1: Minion did not return/,
    readOnly: true,
  },
  {
    command: 'technique delete',
    args: (context) => [getTechniqueId(context), ...repositoryArgs(context), '--yes'],
    output: /stays loaded/,
    // The hook writes directly to the terminal, so this step needs a real one.
    keystrokes: [],
  },
];
