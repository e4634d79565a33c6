import assert from 'node:assert/strict';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import type { CliStep, StepContext } from '../support.ts';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
const yesIfPiped = ({ mode }: StepContext) => (mode === 'pipe' ? ['--yes'] : []);
/** Returns the path of a file shared by all modes. `prepareTaskFiles` creates these files. */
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
    args: (context) => [context.own('deploy'), '--schema', getSharedPath(context, 'schema.json')],
    shows: /Created template \w+-deploy/,
  },
  { command: 'template list', args: () => [], shows: /ID +NAME[\s\S]*-deploy/, reads: true },
  {
    command: 'template set',
    args: (context) => [context.own('deploy'), '--name', 'Deploy'],
    shows: /Saved template/,
  },
  {
    command: 'template defaults',
    args: (context) => [
      context.own('deploy'),
      '--values',
      getSharedPath(context, 'values.yaml'),
      '--secrets',
      getSharedPath(context, 'secrets.yaml'),
    ],
    shows: /version[\s\S]*"1\.0"/,
  },
  {
    command: 'template get',
    args: (context) => [context.own('deploy'), '--with-defaults'],
    shows: /applied +version[\s\S]*secrets +key/,
    tells: /your defaults +version\nyour secrets +key/,
    reads: true,
  },
  {
    command: 'task create',
    args: (context) => [
      context.own('deploy'),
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
    shows: /^(?![\s\S]*eyJ)[\s\S]*Created task (?<id>\S+) from template[\s\S]*pillarenv=auto,task:\w/,
    keep: { task: 'id' },
    after: (context) => assertSaved(path.join(context.dir, 'identity', 'token')),
  },
  { command: 'task list', args: () => ['--state', 'created'], shows: /TEMPLATE[\s\S]*-deploy/, reads: true },
  {
    command: 'task get',
    args: (context) => [context.kept.task ?? ''],
    shows: /identity_block .*true[\s\S]*pillars .*"version"/,
    tells: /identity +file: yes[\s\S]*version +"1\.0"/,
    reads: true,
  },
  {
    command: 'task token',
    args: (context) => [context.kept.task ?? '', '--save', path.join(context.dir, 'again')],
    shows: /^(?![\s\S]*eyJ)Created a token for task/,
    after: (context) => assertSaved(path.join(context.dir, 'again', 'token')),
  },
  { command: 'task token', args: (context) => [context.kept.task ?? ''], shows: /\neyJ\S{40}/ },
  { command: 'task state', args: (context) => [context.kept.task ?? '', 'running'], shows: /state +running/ },
  {
    command: 'task state',
    args: (context) => [context.kept.task ?? '', 'succeeded'],
    shows: /state +succeeded/,
  },
  {
    command: 'task delete',
    args: (context) => [context.kept.task ?? '', ...yesIfPiped(context)],
    types: YES,
    shows: /./,
  },
  {
    command: 'template delete',
    args: (context) => [context.own('deploy'), ...yesIfPiped(context)],
    types: YES,
    shows: /./,
  },
  {
    command: 'pillar for-target',
    args: () => ['root', 'root', '--pillarenv', 'base'],
    shows: /PID[\s\S]*motd/,
    reads: true,
  },
];

async function assertSaved(file: string): Promise<void> {
  assert.equal((await stat(file)).mode & 0o777, 0o600);
  assert.match(await readFile(file, 'utf8'), /^eyJ\S{40}/u);
}
