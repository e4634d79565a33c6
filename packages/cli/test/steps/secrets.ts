import assert from 'node:assert/strict';
import type { CliStep, StepContext } from '@colonnade/test-support/cli/harness';

const enter = (secret: string) => ({
  stdin: `${secret}\n`,
  keystrokes: ['Secret: ', 'again: '].map((expect) => ({ expect, send: `${secret}\r` })),
  checkOutput: (output: string) =>
    assert.ok(!output.includes(secret), 'a secret was shown while it was typed'),
});
const key = (context: StepContext) => context.uniqueName('pay');
const renamed = (context: StepContext) => context.uniqueName('paid');

/** Steps for a lookup secret. They need the collection shop, and one master with the environment stage. */
export const SECRET_STEPS: readonly CliStep[] = [
  {
    command: 'secret create',
    args: (context) => [key(context)],
    ...enter('for-production'),
    output:
      /Created the secret \w+-pay in salt\.secrets, for every environment.*\('\w+-pay'\) \| yaml_encode/su,
  },
  {
    command: 'secret create',
    args: (context) => [key(context), '--env', 'stage'],
    ...enter('for-staging'),
    output: /Created the secret \w+-pay \(stage\) in salt\.secrets, for stage; used by 0 of 1 minion/u,
  },
  {
    command: 'secret replace',
    args: (context) => [key(context), '--env', 'stage'],
    ...enter('new-for-staging'),
    output: /Changed the secret \w+-pay \(stage\) in salt\.secrets, for stage/u,
  },
  {
    command: 'secret get',
    args: (context) => [key(context)],
    output: /-pay +- +collection:salt\.secrets .*\n\w+-pay +stage /u,
    terminalOutput: /environment +\(shared\).*served to +base\n.*environment +stage.*in a pillar file/su,
    readOnly: true,
  },
  {
    command: 'secret list',
    args: (context) => [key(context), '--env', 'stage'],
    output: /PID\n\w+-pay +stage [^\n]*\n$/u,
    readOnly: true,
  },
  {
    command: 'secret move',
    args: (context) => [key(context), '--to-collection', 'shop', '--force'],
    output:
      /Moved 2 values of \w+-pay from collection salt\.secrets to collection shop\n {2}shared: used by/u,
  },
  {
    command: 'secret rename',
    args: (context) => [key(context), renamed(context), '--force'],
    output: /Renamed 2 values of \w+-pay to \w+-paid in collection shop/u,
  },
  {
    command: 'secret delete',
    args: (context) => [
      renamed(context),
      '--env',
      'stage',
      '--force',
      ...(context.mode === 'pipe' ? ['--yes'] : []),
    ],
    keystrokes: [{ expect: 'paid \\(stage\\) from collection shop\\? Type "yes"', send: 'yes\r' }],
    output: /Deleted \w+-paid \(stage\) from shop/u,
  },
  {
    command: 'secret history',
    args: (context) => [renamed(context), '--env', 'stage'],
    output: /create.*move.*delete/su,
    readOnly: true,
  },
  {
    command: 'secret restore',
    args: (context) => [renamed(context), '--env', 'stage', '--force'],
    output: /Restored the secret \w+-paid \(stage\) in shop/u,
  },
  {
    command: 'secret reveal',
    args: (context) => [renamed(context), '--env', 'stage'],
    output: /^new-for-staging\n?$/u,
    readOnly: true,
  },
  {
    command: 'secret reveal',
    args: (context) => [renamed(context)],
    output: /^for-production\n?$/u,
    readOnly: true,
  },
  {
    command: 'secret create',
    args: (context) => [context.uniqueName('cache'), '--generate', 'password'],
    output: /Created the secret \w+-cache in salt\.secrets/u,
  },
  {
    command: 'secret rotate',
    args: (context) => [context.uniqueName('cache')],
    output: /Rotated the secret \w+-cache in salt\.secrets/u,
  },
];
