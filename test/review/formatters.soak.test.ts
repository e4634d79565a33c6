import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { buildGo, skipWithoutGo } from '@colonnade/test-support/go';
import { tempDir } from '@colonnade/test-support/temp';
import {
  asOutlineYaml,
  editOutlineYaml,
  outlineToFileYaml,
  stringifyOrdered,
  type ValueObject,
} from '@colonnade/value';

const skip = skipWithoutGo();
const read = (text: string) => asOutlineYaml(text).value as ValueObject;

/** Every kind of value that an estate file can hold. */
const VALUES = read(String.raw`pillars:
  markers: [!secret , !sealed 123456789012, !ref a:b, !secret-ref "a b:c", !text 'a "b"', !!binary AAE=]
  fields: {a: !secret , b: !remove , c: !generate password, 80: http, "": 1, "<<": 2, 'a "b"': 3}
  recipes: [!generate {type: certificate, ca: internal, names: [a.example, "*.example"]}]
  scalars: [null, true, -1, 1.0, 1.0e+16, 18446744073709551615, "", "yes", "0644", "1:30", "2024-01-01"]
  quotes: ['say "hi"', "it's", "it's \"so\"", "'' \"", "a\\b \"c\"", "\"a\"\t"]
  characters: ["é\u00a0\u200b", "😀", "\0\a\b\t\v\f\r\e\x01\x7f\x85\x9f\u2028\u2029\uffff"]
  lines: ["a\nb", "a\n\n\n  b\n# c\n", "a \nb\n", "a\n  \nb", "a\n\tb\n", "a\n\n", " a\nb", "a\n=======\nb\n"]
  long: [${'word '.repeat(40)}end, "${'word: '.repeat(40)}", "${'word '.repeat(40)}end\nb"]
  nested: [[[1], []], {}, {a: [{b: 1, c: {}}]}]
`);

const HANDWRITTEN = `# The defaults
---
pillars:
    defaults: &defaults {user: 'www', mode: 0644, since: 2024-01-01, debug: no}

    site:
        <<: *defaults
        password: !secret # set by hand
        cookie: !generate {type: password, length: 20}
        keys: [!sealed 0a1b2c3d4e5f, !ref 'a:b', "http://a.example"]
        nothing:
        motd: >
            one
            two
        hosts:
        - a  # primary
        - b  # backup
        ports: [
            80, # http
            443 # https
        ]
    other: {<<: [*defaults], more: 1}
`;

async function loadFormatters() {
  const yamlfmt = await buildGo(
    path.join(import.meta.dirname, 'yamlfmt'),
    'github.com/google/yamlfmt/cmd/yamlfmt',
  );
  const prettier = fileURLToPath(import.meta.resolve('prettier/bin/prettier.cjs'));
  return [
    [process.execPath, prettier, '--no-config', '--no-editorconfig', '--parser=yaml'],
    [yamlfmt, '-no_global_conf', '-'],
  ].map(
    ([program = '', ...args]) =>
      (input: string) =>
        execFileSync(program, args, { input, encoding: 'utf8' }),
  );
}

test('prettier, yamlfmt and git accept new and updated files unchanged', { skip }, async () => {
  await using dir = await tempDir('formatters');
  const file = path.join(dir.path, 'base.yaml');
  const updated = editOutlineYaml('pillars:\n  fields:\n    a: 1\n  lines:\n    - gone # old\n', VALUES);
  for (const text of [outlineToFileYaml(VALUES), updated]) {
    assert.equal(stringifyOrdered(read(text)), stringifyOrdered(VALUES));
    for (const format of await loadFormatters()) assert.equal(format(text), text);
    writeFileSync(file, text);
    const git = spawnSync('git', ['diff', '--no-index', '--check', '/dev/null', file], { encoding: 'utf8' });
    assert.deepEqual([git.stdout, git.stderr], ['', '']);
  }
});

test('a formatted file keeps its meaning, and its comments stay with their items', { skip }, async () => {
  const changed = read(
    HANDWRITTEN.replace('- a ', '- z\n        - a ').replace(/ *- b .*\n| *80,.*\n/gu, ''),
  );
  for (const format of await loadFormatters()) {
    const formatted = format(HANDWRITTEN);
    assert.equal(stringifyOrdered(read(formatted)), stringifyOrdered(read(HANDWRITTEN)), formatted);
    const edited = editOutlineYaml(formatted, changed);
    assert.equal(stringifyOrdered(read(edited)), stringifyOrdered(changed), edited);
    assert.match(edited, /<<: \*defaults\n.*- z\n *- a # primary\n.*443, # https\n/su);
    assert.doesNotMatch(edited, /backup|# http\n/u);
  }
});
