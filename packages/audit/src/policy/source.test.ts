import assert from 'node:assert/strict';
import { rename, symlink, unlink, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createMetrics } from '@colonnade/service-kit';
import { tempDir } from '../../../../test/support/temp.ts';
import { waitFor } from '../../../../test/support/wait-for.ts';
import { recordingWatch } from '../../test/support.ts';
import { openPolicySource, type PolicySource } from './source.ts';

const policy = (level: string) => `apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: ${level}}]\n`;
const request = {
  user: undefined,
  verb: 'get',
  isResource: false,
  apiGroup: '',
  resource: '',
  subresource: '',
  namespace: '',
  name: '',
  path: '/',
};
const levelOf = (source: PolicySource) => source.evaluate(request).level;

async function prepare(level = 'Request') {
  const dir = await tempDir('policy');
  const file = path.join(dir.path, 'policy.yaml');
  await writeFile(file, policy(level));
  const { watch, told } = recordingWatch();
  const open = (pollMs = 10) => openPolicySource({ file, strict: false, watch, pollMs });
  return { file, open, watch, told, dir: dir.path, [Symbol.asyncDispose]: () => dir[Symbol.asyncDispose]() };
}

test('reloads a file that is changed, replaced or relinked', async () => {
  await using at = await prepare();
  await using source = at.open();
  assert.equal(levelOf(source), 'Request');
  await writeFile(at.file, policy('Metadata'));
  await waitFor('the change', () => levelOf(source) === 'Metadata');
  const other = path.join(at.dir, 'other.yaml');
  await writeFile(other, policy('RequestResponse'));
  await rename(other, at.file);
  await waitFor('the replacement', () => levelOf(source) === 'RequestResponse');
  await writeFile(other, policy('None'));
  await symlink(other, `${at.file}.new`);
  await rename(`${at.file}.new`, at.file);
  await waitFor('the link', () => levelOf(source) === 'None');
});

test('waits until a file is completely written, even if its first part is a valid policy', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const passSecond = async () => {
    t.mock.timers.tick(1000);
    await nextTurn();
  };
  await using at = await prepare();
  await using source = at.open(1000);
  const begun = 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- {level: None, verbs: [watch]}\n';
  await writeFile(at.file, begun);
  await passSecond();
  await writeFile(at.file, `${begun}- {level: Metadata}\n`);
  await passSecond();
  assert.equal(levelOf(source), 'Request');
  await passSecond();
  assert.equal(levelOf(source), 'Metadata');
  const loads = at.told.filter(({ what }) => what === 'policyLoaded').map(({ fields }) => fields);
  assert.deepEqual(
    loads,
    [1, 2].map((rules) => ({ rules, warnings: [] })),
  );
});

/** Replaces the file atomically, as an operator should, because a partly written file is briefly invalid. */
async function replaceFile(file: string, text: string): Promise<void> {
  await writeFile(`${file}.new`, text);
  await rename(`${file}.new`, file);
}

test('keeps the current policy while the file is invalid or missing', async () => {
  await using at = await prepare();
  await using source = at.open();
  const refusals = () => at.told.filter(({ what }) => what === 'policyRefused').length;
  await replaceFile(at.file, 'rules: []');
  await waitFor('the refusal', () => refusals() === 1);
  assert.equal(levelOf(source), 'Request');
  await unlink(at.file);
  await waitFor('the second refusal', () => refusals() === 2);
  assert.equal(levelOf(source), 'Request');
  await replaceFile(at.file, policy('Metadata'));
  await waitFor('the good one', () => levelOf(source) === 'Metadata');
  assert.equal(refusals(), 2);
});

test('reports an inaccessible file once, and keeps the current policy until the file is valid', async () => {
  await using at = await prepare();
  await using source = at.open();
  const refusals = () => at.told.filter(({ what }) => what === 'policyRefused').length;
  await symlink(at.file, `${at.file}.loop`);
  await rename(`${at.file}.loop`, at.file);
  await waitFor('the refusal', () => refusals() === 1);
  assert.equal(levelOf(source), 'Request');
  await replaceFile(at.file, policy('Metadata'));
  await waitFor('the good one', () => levelOf(source) === 'Metadata');
  assert.equal(refusals(), 1);
});

test('reloads on SIGHUP, and stops listening once disposed', async () => {
  await using at = await prepare();
  const before = process.listenerCount('SIGHUP');
  const source = at.open(3_600_000);
  await writeFile(at.file, policy('Metadata'));
  process.kill(process.pid, 'SIGHUP');
  await waitFor('the change', () => levelOf(source) === 'Metadata');
  await source[Symbol.asyncDispose]();
  assert.equal(process.listenerCount('SIGHUP'), before);
});

test('does not reload a touched file whose contents are unchanged', async () => {
  await using at = await prepare();
  await using source = at.open(3_600_000);
  await utimes(at.file, 1, 1);
  assert.equal(source.reload(), false);
  assert.equal(at.told.filter(({ what }) => what === 'policyLoaded').length, 1);
});

test('refuses to start if the policy is invalid or missing', async () => {
  await using at = await prepare('wrong');
  assert.throws(() => at.open(), { code: 'misconfigured', message: /rules\[0\]\.level/u });
  await unlink(at.file);
  assert.throws(() => at.open(), { code: 'misconfigured' });
});

test('without a file everything is recorded at Metadata', async () => {
  await using at = await prepare();
  await using source = openPolicySource({ file: undefined, strict: true, watch: at.watch });
  assert.deepEqual(source.evaluate(request), { level: 'Metadata', omitStages: [], omitManagedFields: false });
});

test('health reports a refused policy until a valid file is back, even the same one', async (t) => {
  await using at = await prepare();
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const flows = createMetrics('pillar-api');
  await using _source = openPolicySource({ file: at.file, strict: false, watch: at.watch, flows });
  const errorsAfterCheck = async () => {
    t.mock.timers.tick(10_000);
    await nextTurn();
    return flows.readFlows().map(({ failures }) => failures?.error);
  };
  await rename(at.file, `${at.file}.away`);
  assert.deepEqual(await errorsAfterCheck(), [`audit policy ${at.file}: cannot be read (ENOENT)`]);
  await rename(`${at.file}.away`, at.file);
  assert.deepEqual(await errorsAfterCheck(), []);
});
