import assert from 'node:assert/strict';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import type { CliStep, StepContext } from '@colonnade/test-support/cli/harness';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
const yesIfPiped = ({ mode }: StepContext) => (mode === 'pipe' ? ['--yes'] : []);
/** Returns the path of one of `TASK_FILES`, which all modes share. */
const getSharedPath = (context: StepContext, name: string) => path.join(context.dir, '..', name);

export const TASK_FILES: Readonly<Record<string, string>> = {
  'schema.json': '{"type":"object","properties":{"version":{"type":"string"},"key":{"type":"string"}}}',
  'values.yaml': 'version: "1.0"\n',
  'identity.yaml': 'file: true\n',
  'secrets.yaml': 'key: s3cret\n',
};

/** Steps for a template, a user's saved defaults, and a task from start to finish. */
export const TASK_STEPS: readonly CliStep[] = [
  {
    command: 'template create',
    args: (context) => [context.uniqueName('deploy'), '--schema', getSharedPath(context, 'schema.json')],
    output: /Created template \w+-deploy/,
  },
  { command: 'template list', args: () => [], output: /ID +NAME[\s\S]*-deploy/, readOnly: true },
  {
    command: 'template set',
    args: (context) => [context.uniqueName('deploy'), '--name', 'Deploy'],
    output: /Saved template/,
  },
  {
    command: 'template defaults',
    args: (context) => [
      context.uniqueName('deploy'),
      '--values',
      getSharedPath(context, 'values.yaml'),
      '--secrets',
      getSharedPath(context, 'secrets.yaml'),
    ],
    output: /version[\s\S]*"1\.0"/,
  },
  {
    command: 'template get',
    args: (context) => [context.uniqueName('deploy'), '--with-defaults'],
    output: /applied +version[\s\S]*secrets +key/,
    terminalOutput: /your defaults +version\nyour secrets +key/,
    readOnly: true,
  },
  {
    command: 'task create',
    args: (context) => [
      context.uniqueName('deploy'),
      '--minion',
      'salt/web-1',
      '--values',
      getSharedPath(context, 'values.yaml'),
      '--default',
      'key',
      '--identity',
      getSharedPath(context, 'identity.yaml'),
      '--save',
      path.join(context.dir, 'identity'),
    ],
    // The token must appear only in the file.
    output: /^(?![\s\S]*eyJ)[\s\S]*Created task (?<id>\S+) from template[\s\S]*pillarenv=auto,task:\w/,
    capture: { task: 'id' },
    after: (context) => assertSaved(path.join(context.dir, 'identity', 'token')),
  },
  {
    command: 'task list',
    args: () => ['--state', 'created'],
    output: /TEMPLATE[\s\S]*-deploy/,
    readOnly: true,
  },
  {
    command: 'task get',
    args: (context) => [context.captured.task ?? ''],
    output: /identity_block .*true[\s\S]*pillars .*"version"/,
    terminalOutput: /identity +file: yes[\s\S]*version +"1\.0"/,
    readOnly: true,
  },
  {
    command: 'task token',
    args: (context) => [context.captured.task ?? '', '--save', path.join(context.dir, 'again')],
    output: /^(?![\s\S]*eyJ)Created a token for task/,
    after: (context) => assertSaved(path.join(context.dir, 'again', 'token')),
  },
  { command: 'task token', args: (context) => [context.captured.task ?? ''], output: /\ntoken {2}eyJ\S{40}/ },
  {
    command: 'task state',
    args: (context) => [context.captured.task ?? '', 'running'],
    output: /state +running/,
  },
  {
    command: 'task state',
    args: (context) => [context.captured.task ?? '', 'succeeded'],
    output: /state +succeeded/,
  },
  {
    command: 'task delete',
    args: (context) => [context.captured.task ?? '', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /./,
  },
  {
    command: 'template delete',
    args: (context) => [context.uniqueName('deploy'), ...yesIfPiped(context)],
    keystrokes: YES,
    output: /./,
  },
  {
    command: 'pillar for-target',
    args: () => ['root', 'root', '--pillarenv', 'base'],
    output: /PID[\s\S]*motd/,
    readOnly: true,
  },
];

async function assertSaved(file: string): Promise<void> {
  assert.equal((await stat(file)).mode & 0o777, 0o600);
  assert.match(await readFile(file, 'utf8'), /^eyJ\S{40}/u);
}
