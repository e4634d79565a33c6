import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import type { CliStep, StepContext } from '../support.ts';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
const yesIfPiped = ({ mode }: StepContext) => (mode === 'pipe' ? ['--yes'] : []);
const SECRET = 'correct horse battery staple';
const SECRET_KEYSTROKES = [
  { expect: 'Secret: ', send: `${SECRET}\r` },
  { expect: 'again: ', send: `${SECRET}\r` },
];

/** Builds the changes to preview, with one list item per line. */
function writeChangesFile(context: StepContext): string {
  const target = '{op: set, tgt_type: collection, collection_id: shop, name';
  const file = path.join(context.dir, 'changes.yaml');
  const pin = `- ${target}: ${context.own('pin')}, is_secret: true, value: ${SECRET}}`;
  writeFileSync(file, `- ${target}: ${context.own('motd')}, value: hello}\n${pin}\n`);
  return file;
}

/** Steps for plain and secret pillars in base, which also use the stack's collection and minion. */
export const PILLAR_STEPS: readonly CliStep[] = [
  {
    command: 'pillar create',
    args: (context) => [context.own('motd'), '--root', '--value', '{"big":9007199254740993,"ratio":1.0}'],
    shows: /^Created \w+-motd = \{"big": 9007199254740993, "ratio": 1\.0\} in base, for 1 minion\n$/,
  },
  {
    command: 'pillar get',
    args: (context) => [context.own('motd'), '--root'],
    shows: /tgt_type +root/,
    tells: /target +base/,
    reads: true,
    keep: { pid: 'pid' },
  },
  {
    command: 'pillar get',
    args: (context) => [context.kept.pid ?? '', '--value-only'],
    shows: /^\{"big":9007199254740993,"ratio":1\.0\}\n$/,
    reads: true,
  },
  { command: 'pillar list', args: () => ['--root'], shows: /PID +TARGET[\s\S]*-motd/, reads: true },
  {
    command: 'pillar set',
    args: (context) => [context.own('motd'), '--root', '--value', 'good morning', '--as', 'text'],
    shows: /-> "good morning" in base/,
  },
  {
    command: 'pillar edit',
    args: (context) => [context.own('motd'), '--root'],
    env: () => ({ EDITOR: `sed -i s/morning/evening/` }),
    shows: /"good morning" -> "good evening" in base/,
  },
  {
    command: 'history',
    args: (context) => [context.kept.pid ?? ''],
    shows: /CLOCK[\s\S]*create[\s\S]*good evening/,
    reads: true,
  },
  {
    command: 'pillar create',
    args: (context) => [context.own('key'), '--collection', 'shop', '--secret'],
    stdin: `${SECRET}\n`,
    types: SECRET_KEYSTROKES,
    shows: /Created the secret \w+-key in shop/,
    looks: (output) => assert.doesNotMatch(output, /battery/u, 'a secret was shown while it was typed'),
  },
  { command: 'pillar list', args: () => ['--collection', 'shop'], shows: /-key +yes/, reads: true },
  {
    command: 'pillar reveal',
    args: (context) => [context.own('key'), '--collection', 'shop'],
    shows: /^correct horse battery staple\n?$/,
    reads: true,
  },
  {
    command: 'pillar reveal',
    args: (context) => [
      context.own('key'),
      '--collection',
      'shop',
      '--output-file',
      path.join(context.dir, 'key'),
    ],
    shows: /^$/,
    json: 'none',
    async after(context) {
      const file = path.join(context.dir, 'key');
      assert.equal(await readFile(file, 'utf8'), SECRET);
      assert.equal((await stat(file)).mode & 0o777, 0o600);
    },
  },
  {
    command: 'pillar unseal',
    args: (context) => [context.own('key'), '--collection', 'shop', ...yesIfPiped(context)],
    types: YES,
    shows: /-key is no longer encrypted as a whole in shop/,
  },
  {
    command: 'pillar reach',
    args: (context) => [context.own('key'), '--collection', 'shop'],
    shows: /MASTER +MINION +THROUGH\n/,
    reads: true,
  },
  {
    command: 'pillar seal',
    args: (context) => [context.own('key'), '--collection', 'shop'],
    types: YES,
    shows: /-key is now a secret in shop/,
  },
  {
    command: 'pillar purge-history',
    args: (context) => [context.own('key'), '--collection', 'shop', ...yesIfPiped(context)],
    types: YES,
    shows: /./,
  },
  {
    command: 'pillar create',
    args: (context) => [
      context.own('level'),
      '--minion',
      'web-1',
      '--master',
      'salt',
      '--value-file',
      '-',
      '--as',
      'yaml',
    ],
    stdin: 'level: 0x1f\n'.replace('0x1f', '31'),
    types: [{ expect: '', send: 'level: 31\r\u0004' }],
    shows: /-level = \{"level": 31\} in minion web-1/,
  },
  {
    command: 'pillar used-by',
    args: (context) => [context.own('motd')],
    shows: /REFERS TO/,
    tells: /Nothing found/,
    reads: true,
  },
  {
    command: 'pillar create',
    args: (context) => [context.own('own'), '--root', '--hidden', '--generate', 'password'],
    shows: /Created the hidden pillar \w+-own/,
  },
  {
    command: 'pillar rotate',
    args: (context) => [context.own('own'), '--root', '--drop-previous'],
    shows: /Rotated \w+-own in base/,
  },
  {
    command: 'pillar impact',
    args: (context) => [context.own('motd'), '--root'],
    shows: /reached +[1-9]/,
    reads: true,
  },
  { command: 'minion count', args: () => [], shows: /master salt +[1-9]/, reads: true },
  {
    command: 'minion changes',
    args: () => ['salt', 'web-1', '--since', '1h'],
    shows: /BEFORE +AFTER/,
    reads: true,
  },
  {
    command: 'explain',
    args: (context) => ['web-1', '--master', 'salt', '--name', context.own('motd'), '--layers'],
    shows: /won .* by bootstrap-admin at \S+ {2}"good evening"/,
    reads: true,
  },
  {
    command: 'explain',
    args: (context) => ['web-1', '--master', 'salt', '--name', context.own('motd')],
    shows: /web-1 of salt, clock \d+, .*\n\w+-motd +good evening +base\n$/,
    reads: true,
  },
  {
    command: 'explain',
    args: (context) => [
      'web-1',
      '--master',
      'salt',
      '--collection',
      'shop',
      '--with',
      writeChangesFile(context),
    ],
    shows: /-motd +hello +collection shop \(not saved\), over base\n[\s\S]*-pin +\*{7} /,
    reads: true,
  },
  {
    command: 'pillar delete',
    args: (context) => [context.own('motd'), '--root', ...yesIfPiped(context)],
    types: YES,
    shows: /./,
  },
];
