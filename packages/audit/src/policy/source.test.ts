import assert from 'node:assert/strict';
import { rename, symlink, unlink, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createMetrics } from '@colonnade/service-kit';
import { createRecordingTelemetry } from '@colonnade/test-support/audit/app';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { openReloadingPolicy, type ReloadingPolicy } from './source.ts';

const buildPolicyYaml = (level: string) =>
  `apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: ${level}}]\n`;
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
const getLevel = (source: ReloadingPolicy) => source.evaluate(request).level;

async function createPolicyFixture(level = 'Request') {
  const dir = await tempDir('policy');
  const file = path.join(dir.path, 'policy.yaml');
  await writeFile(file, buildPolicyYaml(level));
  const { telemetry, calls } = createRecordingTelemetry();
  const open = (pollMs = 10) => openReloadingPolicy({ file, strict: false, telemetry, pollMs });
  return {
    file,
    open,
    telemetry,
    calls,
    dir: dir.path,
    [Symbol.asyncDispose]: () => dir[Symbol.asyncDispose](),
  };
}

test('reloads a file that is changed, replaced or relinked', async () => {
  await using fixture = await createPolicyFixture();
  await using source = fixture.open();
  assert.equal(getLevel(source), 'Request');
  await writeFile(fixture.file, buildPolicyYaml('Metadata'));
  await waitFor('the change', () => getLevel(source) === 'Metadata');
  const otherFile = path.join(fixture.dir, 'other.yaml');
  await writeFile(otherFile, buildPolicyYaml('RequestResponse'));
  await rename(otherFile, fixture.file);
  await waitFor('the replacement', () => getLevel(source) === 'RequestResponse');
  await writeFile(otherFile, buildPolicyYaml('None'));
  await symlink(otherFile, `${fixture.file}.new`);
  await rename(`${fixture.file}.new`, fixture.file);
  await waitFor('the link', () => getLevel(source) === 'None');
});

test('waits until a file is completely written, even if its first part is a valid policy', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const advanceOneSecond = async () => {
    t.mock.timers.tick(1000);
    await nextTurn();
  };
  await using fixture = await createPolicyFixture();
  await using source = fixture.open(1000);
  const partialPolicy =
    'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- {level: None, verbs: [watch]}\n';
  await writeFile(fixture.file, partialPolicy);
  await advanceOneSecond();
  await writeFile(fixture.file, `${partialPolicy}- {level: Metadata}\n`);
  await advanceOneSecond();
  assert.equal(getLevel(source), 'Request');
  await advanceOneSecond();
  assert.equal(getLevel(source), 'Metadata');
  const loads = fixture.calls.filter(({ method }) => method === 'policyLoaded').map(({ fields }) => fields);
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
  await using fixture = await createPolicyFixture();
  await using source = fixture.open();
  const countRefusals = () => fixture.calls.filter(({ method }) => method === 'policyRefused').length;
  await replaceFile(fixture.file, 'rules: []');
  await waitFor('the refusal', () => countRefusals() === 1);
  assert.equal(getLevel(source), 'Request');
  await unlink(fixture.file);
  await waitFor('the second refusal', () => countRefusals() === 2);
  assert.equal(getLevel(source), 'Request');
  await replaceFile(fixture.file, buildPolicyYaml('Metadata'));
  await waitFor('the good one', () => getLevel(source) === 'Metadata');
  assert.equal(countRefusals(), 2);
});

test('reports an inaccessible file once, and keeps the current policy until the file is valid', async () => {
  await using fixture = await createPolicyFixture();
  await using source = fixture.open();
  const countRefusals = () => fixture.calls.filter(({ method }) => method === 'policyRefused').length;
  await symlink(fixture.file, `${fixture.file}.loop`);
  await rename(`${fixture.file}.loop`, fixture.file);
  await waitFor('the refusal', () => countRefusals() === 1);
  assert.equal(getLevel(source), 'Request');
  await replaceFile(fixture.file, buildPolicyYaml('Metadata'));
  await waitFor('the good one', () => getLevel(source) === 'Metadata');
  assert.equal(countRefusals(), 1);
});

test('reloads on SIGHUP, and stops listening once disposed', async () => {
  await using fixture = await createPolicyFixture();
  const before = process.listenerCount('SIGHUP');
  const source = fixture.open(3_600_000);
  await writeFile(fixture.file, buildPolicyYaml('Metadata'));
  process.kill(process.pid, 'SIGHUP');
  await waitFor('the change', () => getLevel(source) === 'Metadata');
  await source[Symbol.asyncDispose]();
  assert.equal(process.listenerCount('SIGHUP'), before);
});

test('does not reload a touched file whose contents are unchanged', async () => {
  await using fixture = await createPolicyFixture();
  await using source = fixture.open(3_600_000);
  await utimes(fixture.file, 1, 1);
  assert.equal(source.reload(), false);
  assert.equal(fixture.calls.filter(({ method }) => method === 'policyLoaded').length, 1);
});

test('refuses to start if the policy is invalid or missing', async () => {
  await using fixture = await createPolicyFixture('wrong');
  assert.throws(() => fixture.open(), { code: 'misconfigured', message: /rules\[0\]\.level/u });
  await unlink(fixture.file);
  assert.throws(() => fixture.open(), { code: 'misconfigured' });
});

test('without a file everything is recorded at Metadata', async () => {
  await using fixture = await createPolicyFixture();
  await using source = openReloadingPolicy({ file: undefined, strict: true, telemetry: fixture.telemetry });
  assert.deepEqual(source.evaluate(request), { level: 'Metadata', omitStages: [], omitManagedFields: false });
});

test('health reports a refused policy until a valid file is back, even the same one', async (t) => {
  await using fixture = await createPolicyFixture();
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const flows = createMetrics('pillar-api');
  await using _source = openReloadingPolicy({
    file: fixture.file,
    strict: false,
    telemetry: fixture.telemetry,
    flows,
  });
  const errorsAfterCheck = async () => {
    t.mock.timers.tick(10_000);
    await nextTurn();
    return flows.readFlows().map(({ failures }) => failures?.error);
  };
  await rename(fixture.file, `${fixture.file}.away`);
  assert.deepEqual(await errorsAfterCheck(), [`audit policy ${fixture.file}: cannot be read (ENOENT)`]);
  await rename(`${fixture.file}.away`, fixture.file);
  assert.deepEqual(await errorsAfterCheck(), []);
});
