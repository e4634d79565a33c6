// Salt compiles a rendered tree as a master would, and Python compares the result with the pillar from the bridge.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import {
  attachRawJson,
  parseValue,
  stringifyOrdered,
  toOrderedObject,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import { valueToOutline } from '@colonnade/value/outline';
import { writePillarTree } from '../../packages/cli/src/render/tree.ts';

const IDS = ['web.1', 'Web.1', 'web_1', '*', "[a] or {{ 7 }}'#", 'init', '0123', 'İ😀', 'ü'.repeat(120)];
const STRINGS = [
  '{{ 7 * 7 }}',
  '{% raise %}',
  '{# #}',
  '#!jinja',
  '',
  ' ',
  'yes',
  '~',
  '0644',
  '1:30',
  '1e5',
  '2024-01-01',
  '<<',
  '=',
  '!x',
  '!!x',
  '- a',
  '---',
  '...',
  'a\n...\n---\nb',
  'a\r\n',
  'a\n\n',
  ' a\nb',
  'a\n \n  b\n',
  '\\n',
  '\0\x07\x1b\x7f\x85\xa0',
  '\u2028\u2029\ufeff\ufffe\uffff',
  'e\u0301😀\u{10ffff}',
  '😀'.repeat(400),
  'k'.repeat(1100),
];
const NUMBERS =
  '[0,-1,9223372036854775807,-9223372036854775808,1.0,-0.0,1e16,1e-7,5e-324,1.7976931348623157e308]';
const MARKED = `{"z":{"!binary":"/wA="},"!int 80":{"!binary":""},"80":{"!int":"18446744073709551615"},"!int -1":[],"!!a":{}}`;

/** The names are in the order that the bridge delivers them. */
const PLAIN: [string, Value][] = [
  ['10', parseValue('{"b":null,"22":true,"3":[[],{}],"!binary":"AA=="}')],
  ['9', parseValue(NUMBERS)],
  ['deep', parseValue(`${'['.repeat(64)}${']'.repeat(64)}`)],
  ['strings', toOrderedObject(STRINGS.map((text) => [text, [text]]))],
];

const COMPARE = `
import json, sys
import salt.config, salt.pillar
sys.path.insert(0, sys.argv[1])
from colonnade_salt.lib.outline import from_outline

def spell(value):
    if isinstance(value, dict):
        return [(repr(key), spell(item)) for key, item in dict.items(value)], 'dict'
    return [spell(item) for item in value] if isinstance(value, list) else repr(value)

options = salt.config.master_config('master')
for minion, expected in json.load(sys.stdin).items():
    pillar = salt.pillar.Pillar(options, {'id': 'web.1'}, minion, 'base').compile_pillar()
    assert spell(pillar) == spell(from_outline(expected)), (minion, spell(pillar))
    print(json.dumps(minion))`;

async function compareWithSalt(version: string, isIncluded = false): Promise<void> {
  await using dir = await tempDir('tree');
  const requirements = await readRequirements(path.join(import.meta.dirname, `requirements-${version}.txt`));
  const python = await ensureVenv(`salt-${version}`, requirements);
  const out = path.join(dir.path, 'pillar');
  const rawJson = '{"b":1,"2":1.0}';
  const marked = parseValue(MARKED);
  const last = 'ends with\na newline\n';
  const values = {
    zz: last,
    u: attachRawJson({}, rawJson),
    typed: marked,
    ...toOrderedObject(PLAIN),
    colonnade: 'hidden',
  };
  const minions = [
    { id: 'values', pillar: values, marked: ['typed'] },
    { id: 'empty', pillar: {} },
    ...IDS.map((id) => ({ id, pillar: { id } })),
  ];
  await writePillarTree(out, minions, { signal: new AbortController().signal });
  const expected: ValueObject = {
    values: toOrderedObject([
      ...PLAIN.map(([name, value]) => [name, valueToOutline(value)] as const),
      ['typed', marked],
      ['u', parseValue(rawJson)],
      ['zz', last],
    ]),
    empty: {},
    stranger: {},
    ...toOrderedObject(IDS.map((id) => [id, { id }])),
  };
  if (isIncluded) {
    renameSync(path.join(out, 'top.sls'), path.join(out, 'rendered.sls'));
    writeFileSync(path.join(out, 'top.sls'), "include: [rendered]\nbase: {'*': [own]}");
    writeFileSync(path.join(out, 'own.sls'), "{% if opts.id == 'stranger' %}kept: true{% endif %}");
    expected.stranger = { kept: true };
  }
  const config = {
    id: 'master',
    root_dir: dir.path,
    pillar_roots: { base: [out] },
    enable_fqdns_grains: false,
  };
  writeFileSync(path.join(dir.path, 'master'), JSON.stringify(config));
  const library = path.join(import.meta.dirname, '..', '..', 'infra', 'salt');
  const options = { cwd: dir.path, input: stringifyOrdered(expected), encoding: 'utf8' } as const;
  const compared = execFileSync(python, ['-c', COMPARE, library], options).trim().split('\n');
  assert.deepEqual(
    compared.map((line) => JSON.parse(line)),
    Object.keys(expected),
  );
}

test('Salt 3008 gives each minion its own values, exactly, whatever its ID or its id grain', () =>
  compareWithSalt('3008'));
for (const version of ['3006', '3007'])
  soakTest(`Salt ${version} reads the rendered tree in the same way`, () => compareWithSalt(version));
soakTest('another top file can include the rendered one', () => compareWithSalt('3008', true));
