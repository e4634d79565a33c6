import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import type { Step, StepContext } from '../support.ts';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
const yesIn = ({ mode }: StepContext) => (mode === 'pipe' ? ['--yes'] : []);
const SECRET = 'correct horse battery staple';
const TWICE = [
  { expect: 'Secret: ', send: `${SECRET}\r` },
  { expect: 'again: ', send: `${SECRET}\r` },
];

/** Builds the changes to preview, with one list item per line. */
function changesFile(m: StepContext): string {
  const target = '{op: set, tgt_type: collection, collection_id: shop, name';
  const file = path.join(m.dir, 'changes.yaml');
  const pin = `- ${target}: ${m.own('pin')}, is_secret: true, value: ${SECRET}}`;
  writeFileSync(file, `- ${target}: ${m.own('motd')}, value: hello}\n${pin}\n`);
  return file;
}

/** Steps for plain and secret pillars in base, which also use the stack's collection and minion. */
export const PILLAR_STEPS: readonly Step[] = [
  {
    command: 'pillar create',
    args: (m) => [m.own('motd'), '--root', '--value', '{"big":9007199254740993,"ratio":1.0}'],
    shows: /^Created \w+-motd = \{"big": 9007199254740993, "ratio": 1\.0\} in base, for 1 minion\n$/,
  },
  {
    command: 'pillar get',
    args: (m) => [m.own('motd'), '--root'],
    shows: /tgt_type +root/,
    tells: /target +base/,
    reads: true,
    keep: { pid: 'pid' },
  },
  {
    command: 'pillar get',
    args: (m) => [m.kept.pid ?? '', '--value-only'],
    shows: /^\{"big":9007199254740993,"ratio":1\.0\}\n$/,
    reads: true,
  },
  { command: 'pillar list', args: () => ['--root'], shows: /PID +TARGET[\s\S]*-motd/, reads: true },
  {
    command: 'pillar set',
    args: (m) => [m.own('motd'), '--root', '--value', 'good morning', '--as', 'text'],
    shows: /-> "good morning" in base/,
  },
  {
    command: 'pillar edit',
    args: (m) => [m.own('motd'), '--root'],
    env: () => ({ EDITOR: `sed -i s/morning/evening/` }),
    shows: /"good morning" -> "good evening" in base/,
  },
  {
    command: 'history',
    args: (m) => [m.kept.pid ?? ''],
    shows: /CLOCK[\s\S]*create[\s\S]*good evening/,
    reads: true,
  },
  {
    command: 'pillar create',
    args: (m) => [m.own('key'), '--collection', 'shop', '--secret'],
    stdin: `${SECRET}\n`,
    types: TWICE,
    shows: /Created the secret \w+-key in shop/,
    looks: (output) => assert.doesNotMatch(output, /battery/u, 'a secret was shown while it was typed'),
  },
  { command: 'pillar list', args: () => ['--collection', 'shop'], shows: /-key +yes/, reads: true },
  {
    command: 'pillar reveal',
    args: (m) => [m.own('key'), '--collection', 'shop'],
    shows: /^correct horse battery staple\n?$/,
    reads: true,
  },
  {
    command: 'pillar reveal',
    args: (m) => [m.own('key'), '--collection', 'shop', '--output-file', path.join(m.dir, 'key')],
    shows: /^$/,
    json: 'none',
    async after(m) {
      const file = path.join(m.dir, 'key');
      assert.equal(await readFile(file, 'utf8'), SECRET);
      assert.equal((await stat(file)).mode & 0o777, 0o600);
    },
  },
  {
    command: 'pillar unseal',
    args: (m) => [m.own('key'), '--collection', 'shop', ...yesIn(m)],
    types: YES,
    shows: /-key is no longer encrypted as a whole in shop/,
  },
  {
    command: 'pillar reach',
    args: (m) => [m.own('key'), '--collection', 'shop'],
    shows: /MASTER +MINION +THROUGH\n/,
    reads: true,
  },
  {
    command: 'pillar seal',
    args: (m) => [m.own('key'), '--collection', 'shop'],
    types: YES,
    shows: /-key is now a secret in shop/,
  },
  {
    command: 'pillar purge-history',
    args: (m) => [m.own('key'), '--collection', 'shop', ...yesIn(m)],
    types: YES,
    shows: /./,
  },
  {
    command: 'pillar create',
    args: (m) => [
      m.own('level'),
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
    args: (m) => [m.own('motd')],
    shows: /REFERS TO/,
    tells: /Nothing found/,
    reads: true,
  },
  {
    command: 'pillar create',
    args: (m) => [m.own('own'), '--root', '--hidden', '--generate', 'password'],
    shows: /Created the hidden pillar \w+-own/,
  },
  {
    command: 'pillar rotate',
    args: (m) => [m.own('own'), '--root', '--drop-previous'],
    shows: /Rotated \w+-own in base/,
  },
  { command: 'pillar impact', args: (m) => [m.own('motd'), '--root'], shows: /reached +[1-9]/, reads: true },
  { command: 'minion count', args: () => [], shows: /master salt +[1-9]/, reads: true },
  {
    command: 'minion changes',
    args: () => ['salt', 'web-1', '--since', '1h'],
    shows: /BEFORE +AFTER/,
    reads: true,
  },
  {
    command: 'explain',
    args: (m) => ['web-1', '--master', 'salt', '--name', m.own('motd'), '--layers'],
    shows: /won .* by bootstrap-admin at \S+ {2}"good evening"/,
    reads: true,
  },
  {
    command: 'explain',
    args: (m) => ['web-1', '--master', 'salt', '--name', m.own('motd')],
    shows: /web-1 of salt, clock \d+, .*\n\w+-motd +good evening +base\n$/,
    reads: true,
  },
  {
    command: 'explain',
    args: (m) => ['web-1', '--master', 'salt', '--collection', 'shop', '--with', changesFile(m)],
    shows: /-motd +hello +collection shop \(not saved\), over base\n[\s\S]*-pin +\*{7} /,
    reads: true,
  },
  { command: 'pillar delete', args: (m) => [m.own('motd'), '--root', ...yesIn(m)], types: YES, shows: /./ },
];
