import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '../../../../test/support/temp.ts';
import { runTool } from '../../test/pki.ts';
import { parseLook, quote } from './session.ts';

const helper = readFileSync(new URL('./helper.sh', import.meta.url), 'utf8');

test('a quoted string is a single shell word, whatever it contains', () => {
  for (const word of ['plain', "it's", '$(id)', '`id`', 'a b', '"x"', '\\', 'a\nb', '', "'", '*', '; exit 3'])
    assert.equal(runTool('/bin/sh', '-c', `printf %s ${quote(word)}`), word);
});

test('parses the output of look, and rejects truncated output', () => {
  const journal = { version: 1, phase: 'forward', target: 't', previous: 'none', oldProcesses: [], parks: 0 };
  const text = `ca abc 1500\nmanifest parked 20\nprocess boot:1:2 300\narmed\njournal ${Buffer.from(JSON.stringify(journal)).toString('base64')}\nend\n`;
  assert.deepEqual(parseLook(text), {
    ca: { hash: 'abc', ageMs: 1500 },
    keyHash: undefined,
    manifest: { where: 'parked', ageMs: 20 },
    processes: [{ id: 'boot:1:2', ageMs: 300 }],
    armed: true,
    journal,
  });
  for (const bad of [
    '',
    text.slice(0, -5),
    'end\n',
    text.replace('1500', '1798311152123456789'),
    text.replace('1500', ''),
  ])
    assert.throws(() => parseLook(bad), { code: 'unprocessable' });
});

test('reads the manifest verbatim, or as empty if it is not in its folder', async () => {
  await using dir = await tempDir('helper');
  const manifest = path.join(dir.path, 'kube-apiserver.yaml');
  const read = () => runTool('/bin/sh', '-c', helper, 'colonnade', 'read-manifest', manifest, '/none', '-');
  assert.equal(read(), '');
  writeFileSync(manifest, 'kind: Pod\n');
  assert.equal(read(), 'kind: Pod\n');
});

test('leaves the journal unchanged if the rotator dies before sending a full line', async () => {
  await using dir = await tempDir('helper');
  const manifest = path.join(dir.path, 'manifests', 'kube-apiserver.yaml');
  const journal = path.join(dir.path, 'colonnade-tls', 'journal');
  mkdirSync(path.dirname(journal));
  writeFileSync(journal, '{"parks":0}\n');
  const args = ['-c', helper, 'colonnade', 'note', manifest, '/none', '-'];
  for (const input of ['', '{"par']) {
    assert.notEqual(spawnSync('/bin/sh', args, { input }).status, 0);
    assert.equal(readFileSync(journal, 'utf8'), '{"parks":0}\n');
  }
  assert.equal(spawnSync('/bin/sh', args, { input: '{"parks":1}\n' }).status, 0);
  assert.equal(readFileSync(journal, 'utf8'), '{"parks":1}\n');
});

test('computes correct ages when date ignores field widths or prints no fraction', async () => {
  await using dir = await tempDir('helper');
  const manifest = path.join(dir.path, 'kube-apiserver.yaml');
  writeFileSync(manifest, '');
  const changedMs = Number(statSync(manifest, { bigint: true }).ctimeMs);
  const now = Math.floor(changedMs / 1000) + 60;
  for (const [fraction, ms] of [
    ['045678912', 45],
    ['', 0],
    ['%N', 0],
  ] as const) {
    const date = `date() { echo "$1" | sed 's/^+%s/${now}/; s/%3*N/${fraction}/'; }\n`;
    const look = runTool('/bin/sh', '-c', date + helper, 'colonnade', 'look', manifest, '/none', '-');
    assert.equal(parseLook(look).manifest.ageMs, now * 1000 + ms - changedMs);
  }
});
