import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import type { CliStep, StepContext } from '@colonnade/test-support/cli/harness';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
const yesIfPiped = ({ mode }: StepContext) => (mode === 'pipe' ? ['--yes'] : []);
const SECRET = 'correct horse battery staple';
const SECRET_KEYSTROKES = [
  { expect: 'Secret: ', send: `${SECRET}\r` },
  { expect: 'again: ', send: `${SECRET}\r` },
];

/** Writes the changes to preview, with one list item per line, and returns the path. */
function writeChangesFile(context: StepContext): string {
  const target = '{op: set, tgt_type: collection, collection_id: shop, name';
  const file = path.join(context.dir, 'changes.yaml');
  const pin = `- ${target}: ${context.uniqueName('pin')}, is_secret: true, value: ${SECRET}}`;
  writeFileSync(file, `- ${target}: ${context.uniqueName('motd')}, value: hello}\n${pin}\n`);
  return file;
}

/** Steps for plain and secret pillars in base, which also use the stack's collection and minion. */
export const PILLAR_STEPS: readonly CliStep[] = [
  {
    command: 'pillar create',
    args: (context) => [
      context.uniqueName('motd'),
      '--root',
      '--value',
      '{"big":9007199254740993,"ratio":1.0}',
    ],
    output: /^Created \w+-motd = \{"big": 9007199254740993, "ratio": 1\.0\} in base, for 1 minion\n$/,
  },
  {
    command: 'pillar get',
    args: (context) => [context.uniqueName('motd'), '--root'],
    output: /tgt_type +root/,
    terminalOutput: /target +base/,
    readOnly: true,
    capture: { pid: 'pid' },
  },
  {
    command: 'pillar get',
    args: (context) => [context.captured.pid ?? '', '--value-only'],
    output: /^\{"big":9007199254740993,"ratio":1\.0\}\n$/,
    readOnly: true,
  },
  { command: 'pillar list', args: () => ['--root'], output: /PID +TARGET[\s\S]*-motd/, readOnly: true },
  {
    command: 'pillar set',
    args: (context) => [context.uniqueName('motd'), '--root', '--value', 'good morning', '--as', 'text'],
    output: /-> "good morning" in base/,
  },
  {
    command: 'pillar edit',
    args: (context) => [context.uniqueName('motd'), '--root'],
    env: () => ({ EDITOR: `sed -i s/morning/evening/` }),
    output: /"good morning" -> "good evening" in base/,
  },
  {
    command: 'history',
    args: (context) => [context.captured.pid ?? ''],
    output: /CLOCK[\s\S]*create[\s\S]*good evening/,
    readOnly: true,
  },
  {
    command: 'pillar create',
    args: (context) => [context.uniqueName('key'), '--collection', 'shop', '--secret'],
    stdin: `${SECRET}\n`,
    keystrokes: SECRET_KEYSTROKES,
    output: /Created the secret \w+-key in shop/,
    checkOutput: (output) => assert.doesNotMatch(output, /battery/u, 'a secret was shown while it was typed'),
  },
  { command: 'pillar list', args: () => ['--collection', 'shop'], output: /-key +yes/, readOnly: true },
  {
    command: 'pillar reveal',
    args: (context) => [context.uniqueName('key'), '--collection', 'shop'],
    output: /^correct horse battery staple\n?$/,
    readOnly: true,
  },
  {
    command: 'pillar reveal',
    args: (context) => [
      context.uniqueName('key'),
      '--collection',
      'shop',
      '--output-file',
      path.join(context.dir, 'key'),
    ],
    output: /^$/,
    json: 'none',
    async after(context) {
      const file = path.join(context.dir, 'key');
      assert.equal(await readFile(file, 'utf8'), SECRET);
      assert.equal((await stat(file)).mode & 0o777, 0o600);
    },
  },
  {
    command: 'pillar unseal',
    args: (context) => [context.uniqueName('key'), '--collection', 'shop', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /-key is no longer encrypted as a whole in shop/,
  },
  {
    command: 'pillar access',
    args: (context) => [context.uniqueName('key'), '--collection', 'shop'],
    output: /readers +token .* admin\n/,
    terminalOutput: /Can read it through the API: [1-9]/,
    readOnly: true,
  },
  {
    command: 'pillar reach',
    args: (context) => [context.uniqueName('key'), '--collection', 'shop'],
    output: /MASTER +MINION +THROUGH\n/,
    readOnly: true,
  },
  {
    command: 'pillar seal',
    args: (context) => [context.uniqueName('key'), '--collection', 'shop', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /-key is now a secret in shop/,
  },
  {
    command: 'pillar purge-history',
    args: (context) => [context.uniqueName('key'), '--collection', 'shop', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /./,
  },
  {
    command: 'pillar create',
    args: (context) => [
      context.uniqueName('level'),
      '--minion',
      'web-1',
      '--master',
      'salt',
      '--value-file',
      '-',
      '--as',
      'yaml',
    ],
    stdin: 'level: 31\n',
    keystrokes: [{ expect: '', send: 'level: 31\r\u0004' }],
    output: /-level = \{"level": 31\} in minion web-1/,
  },
  {
    command: 'pillar used-by',
    args: (context) => [context.uniqueName('motd')],
    output: /REFERS TO/,
    terminalOutput: /Nothing found/,
    readOnly: true,
  },
  {
    command: 'pillar create',
    args: (context) => [context.uniqueName('own'), '--root', '--hidden', '--generate', 'password'],
    output: /Created the hidden pillar \w+-own/,
  },
  {
    command: 'pillar rotate',
    args: (context) => [context.uniqueName('own'), '--root', '--drop-previous'],
    output: /Rotated \w+-own in base/,
  },
  {
    command: 'pillar impact',
    args: (context) => [context.uniqueName('motd'), '--root'],
    output: /reached +[1-9]/,
    readOnly: true,
  },
  { command: 'minion count', args: () => [], output: /master salt +[1-9]/, readOnly: true },
  {
    command: 'minion changes',
    args: () => ['salt', 'web-1', '--since', '1h'],
    output: /BEFORE +AFTER/,
    readOnly: true,
  },
  {
    command: 'explain',
    args: (context) => ['web-1', '--master', 'salt', '--name', context.uniqueName('motd'), '--layers'],
    output: /won .* by bootstrap-admin at \S+ {2}"good evening"/,
    readOnly: true,
  },
  {
    command: 'explain',
    args: (context) => ['web-1', '--master', 'salt', '--name', context.uniqueName('motd')],
    output: /web-1 of salt, clock \d+, .*\n\w+-motd +good evening +base\n$/,
    readOnly: true,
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
    output: /-motd +hello +collection shop \(not saved\), over base\n[\s\S]*-pin +\*{7} /,
    readOnly: true,
  },
  {
    command: 'pillar delete',
    args: (context) => [context.uniqueName('motd'), '--root', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /./,
  },
];
