import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { runTool } from '@colonnade/test-support/pki';
import { tempDir } from '@colonnade/test-support/temp';
import { sha256Hex } from '../rules/certificates.ts';
import { parseNodeFacts } from './parse-node-facts.ts';

const helper = readFileSync(new URL('./helper.sh', import.meta.url), 'utf8');

test('a quoted string is a single shell word, whatever it contains', () => {
  for (const word of ['plain', "it's", '$(id)', '`id`', 'a b', '"x"', '\\', 'a\nb', '', "'", '*', '; exit 3'])
    assert.equal(runTool('/bin/sh', '-c', `printf %s ${shellQuote(word)}`), word);
});

test('parses the output of look, and rejects truncated output', () => {
  const journal = { version: 1, phase: 'forward', target: 't', previous: 'none', oldProcesses: [], parks: 0 };
  const text = `ca abc 1500\nmanifest parked 20\nprocess boot:1:2 300\narmed\njournal ${Buffer.from(JSON.stringify(journal)).toString('base64')} 40\nend\n`;
  assert.partialDeepStrictEqual(parseNodeFacts(text, '/ca'), {
    ca: { hash: 'abc', ageMs: 1500 },
    keyHash: undefined,
    manifest: { where: 'parked', ageMs: 20 },
    processes: [{ id: 'boot:1:2', ageMs: 300 }],
    armed: true,
    journal,
    journalAgeMs: 40,
  });
  for (const invalidText of [
    '',
    text.slice(0, -5),
    'end\n',
    text.replace('1500', '1798311152123456789'),
    text.replace('1500', ''),
  ])
    assert.throws(() => parseNodeFacts(invalidText, '/ca'), { code: 'unprocessable' });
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
    const output = runTool('/bin/sh', '-c', date + helper, 'colonnade', 'look', manifest, '/none', '-');
    assert.equal(parseNodeFacts(output, '/none').manifest.ageMs, now * 1000 + ms - changedMs);
  }
});

test('judges a process by its own flags, and listens where it does', () => {
  const parseWithFlags = (flags: string, sameFile = '-') =>
    parseNodeFacts(
      `manifest in-place 1\nprocess p 2 ${btoa(flags.replaceAll(' ', '\n'))} ${sameFile}\nend\n`,
      '/ca',
    );
  const matchingFacts = parseWithFlags('kube-apiserver --oidc-ca-file=/ca --bind-address=192.0.2.7');
  assert.deepEqual(
    [matchingFacts.processes[0]?.unread, matchingFacts.words.at(-1)],
    [undefined, '--bind-address=192.0.2.7'],
  );
  assert.match(
    parseWithFlags('--oidc-ca-file=/other').processes[0]?.unread ?? '',
    /has --oidc-ca-file=\/other/u,
  );
  assert.equal(parseWithFlags('--oidc-ca-file=/link', 'same-file').processes[0]?.unread, undefined);
});

test('finds every other file that defines the same pod, except dotfiles', async () => {
  await using dir = await tempDir('helper');
  const buildPodYaml = (name: string, namespace = 'kube-system') =>
    `kind: Pod\nmetadata: {name: ${name}, namespace: ${namespace}}\nspec: {} # kube-apiserver\n`;
  const samePod = buildPodYaml('kube-apiserver');
  const files = {
    'kube-apiserver.yaml': samePod,
    'kube-apiserver.yaml~': samePod,
    'my copy': `${samePod}---\nkind: Other\n`,
    '.kube-apiserver.yaml.swp': samePod,
    'proxy.yaml': buildPodYaml('kube-apiserver-proxy'),
    'tenant.yaml': buildPodYaml('kube-apiserver', 'tenant'),
    'notes.txt': 'kube-apiserver: [',
    'alias.yaml': 'kube-apiserver: *nothing',
    'backup.tar': `kube-apiserver${'\0'.repeat(2_000_000)}`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(dir.path, name), text);
  mkdirSync(path.join(dir.path, 'old'));
  const manifest = path.join(dir.path, 'kube-apiserver.yaml');
  const output = runTool('/bin/sh', '-c', helper, 'colonnade', 'look', manifest, '/none', '-');
  assert.deepEqual(parseNodeFacts(output, '/none').rivals, [`${manifest}~`, path.join(dir.path, 'my copy')]);
});

test('annotates only a manifest that is unchanged and in place, and only with a complete text', async () => {
  await using dir = await tempDir('helper');
  const folder = path.join(dir.path, 'manifests');
  const home = path.join(dir.path, 'colonnade-tls');
  const manifest = path.join(folder, 'kube-apiserver.yaml');
  for (const directory of [folder, home]) mkdirSync(directory);
  writeFileSync(manifest, 'before', { mode: 0o640 });
  const annotate = (before: string, input: string) => {
    const args = ['annotate', manifest, '/none', '-', sha256Hex(before), sha256Hex('after')];
    return spawnSync('/bin/sh', ['-c', helper, 'colonnade', ...args], { input }).status;
  };
  assert.deepEqual([annotate('before', 'aft'), annotate('edited', 'after')], [3, 3]);
  assert.equal(readFileSync(manifest, 'utf8'), 'before');
  assert.equal(annotate('before', 'after'), 0);
  assert.deepEqual([readFileSync(manifest, 'utf8'), statSync(manifest).mode & 0o777], ['after', 0o640]);
  renameSync(manifest, path.join(home, 'kube-apiserver.yaml'));
  assert.equal(annotate('after', 'after'), 3);
  assert.deepEqual(readdirSync(folder), []);
});

test('a second rotator that annotates at the same moment cannot empty the manifest', async () => {
  await using dir = await tempDir('helper');
  const folder = path.join(dir.path, 'manifests');
  const home = path.join(dir.path, 'colonnade-tls');
  const manifest = path.join(folder, 'kube-apiserver.yaml');
  for (const directory of [folder, home]) mkdirSync(directory);
  writeFileSync(manifest, 'before');
  const args = ['colonnade', 'annotate', manifest, '/none', '-', sha256Hex('before'), sha256Hex('after')];
  // The second one loses its connection just as the first, whose checks have passed, starts its draft.
  const second = ['/bin/sh', '-c', helper, ...args].map(shellQuote).join(' ');
  const mktemp = `mktemp() { case $1 in */manifests/*) ${second} </dev/null || true ;; esac; command mktemp "$1"; }\n`;
  const { status, stderr } = spawnSync('/bin/sh', ['-c', mktemp + helper, ...args], { input: 'after' });
  assert.match(String(stderr), /incomplete/u);
  assert.deepEqual([status, readFileSync(manifest, 'utf8'), readdirSync(home)], [0, 'after', []]);
});

test('the restorer takes back a CA that no rotator has confirmed, and nothing else', async () => {
  const restorer = runTool(
    '/bin/sh',
    '-c',
    `${helper}\nwrite_restorer`,
    'colonnade',
    'read-ca',
    '/a/b',
    '/none',
    '-',
  );
  const thisBoot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  const never = 10 ** 13;
  const unconfirmed = { ca: 'new', journal: 'journal', deadline: `${thisBoot} 0 1`, graceMs: 0 };
  for (const [name, overrides, expected, isWatching] of [
    ['overdue', {}, 'old', false],
    ['rebooted', { deadline: `earlier ${never} 1`, graceMs: never }, 'old', false],
    ['still starting', { graceMs: never }, 'new', true],
    ['finished', { journal: 'last-journal', deadline: `${thisBoot} 0 0`, graceMs: never }, 'new', false],
    ['finished long ago', { journal: 'last-journal' }, 'new', false],
    ['repaired', { ca: 'repaired' }, 'repaired', false],
  ] as const) {
    await using dir = await tempDir('helper');
    const { ca, journal, deadline, graceMs } = { ...unconfirmed, ...overrides };
    const home = path.join(dir.path, 'colonnade-tls');
    const manifest = path.join(dir.path, 'kube-apiserver.yaml');
    const caFile = path.join(dir.path, 'ca.crt');
    mkdirSync(home);
    const files = { [journal]: '{}', deadline: `${deadline}\n`, 'next-ca': 'new', 'previous-ca': 'old' };
    for (const [file, text] of Object.entries({ ...files, 'kube-apiserver.yaml': '', '../ca.crt': ca }))
      writeFileSync(path.join(home, file), text, { mode: 0o640 });
    const script = `sleep() { exit 9; }\n${restorer}`;
    const args = ['-c', script, 'restore', home, manifest, caFile, String(graceMs)];
    const { status } = spawnSync('/bin/sh', args);
    assert.deepEqual(
      [readFileSync(caFile, 'utf8'), statSync(caFile).mode & 0o777, existsSync(manifest), status],
      [expected, 0o640, true, isWatching ? 9 : 0],
      name,
    );
    if (isWatching) continue;
    writeFileSync(caFile, 'new');
    writeFileSync(path.join(home, 'deadline'), 'earlier 0 1\n');
    spawnSync('/bin/sh', args);
    assert.equal(readFileSync(caFile, 'utf8'), 'new', `${name}, then installed by hand and rebooted`);
  }
});

test('begins no work with a bundle whose transfer was cut off', async () => {
  await using dir = await tempDir('helper');
  const folder = path.join(dir.path, 'manifests');
  const home = path.join(dir.path, 'colonnade-tls');
  mkdirSync(folder);
  const args = ['begin', path.join(folder, 'kube-apiserver.yaml'), '/none', '-', sha256Hex('bundle')];
  // Only root may change the folder's owner.
  const begin = (input: string) =>
    spawnSync('/bin/sh', ['-c', `chown() { :; }\n${helper}`, 'colonnade', ...args], { input }).status;
  assert.deepEqual([begin('{}\nbun'), readdirSync(home)], [3, ['next-ca.new']]);
  assert.deepEqual([begin('{}\nbundle'), readdirSync(home)], [0, ['journal', 'next-ca']]);
  assert.equal(readFileSync(path.join(home, 'next-ca'), 'utf8'), 'bundle');
});
