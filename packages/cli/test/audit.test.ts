import assert from 'node:assert/strict';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import {
  CHAIN_START,
  computeNextChainHead,
  formatHeader,
  formatRecord,
  getLogFileNames,
  JOURNAL_FORMAT,
} from '@colonnade/audit-log';
import { createBundledCli, type TestCli, writePrivateFile } from '@colonnade/test-support/cli/harness';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';

const skip = skipWithoutPrograms('python3');

const COUNT = 30;
const TOKEN_ID = '9f2c41d07be3a658';
const ROTATED = '2026-01-31T12-00-00.000';

/** Event `e7` has sequence 7. Every third event is a `get`, and the others are a `create` with a body. */
function buildEvent(seq: number): string {
  const verb = seq % 3 === 0 ? 'get' : 'create';
  const time = `2026-01-31T12:00:${String(seq).padStart(2, '0')}.000000Z`;
  const event = {
    annotations: { 'colonnade/floor': seq === 12 ? 'true' : 'false', 'colonnade/token-id': TOKEN_ID },
    apiVersion: 'audit.k8s.io/v1',
    auditID: `e${seq}`,
    kind: 'Event',
    level: 'Request',
    objectRef: { apiGroup: 'colonnade', resource: 'pillars', subresource: 'reveal' },
    requestObject: { name: `p${seq}` },
    stage: 'ResponseComplete',
    stageTimestamp: time,
    user: { username: 'ann' },
    verb,
    ...(seq === 7 ? { impersonatedUser: { username: 'jane' } } : {}),
  };
  return JSON.stringify(event);
}

/**
 * Writes a log as audit-sink would: the first 20 records in a rotated, compressed file, and the rest in the active one.
 */
async function writeLog(log: string): Promise<{ gz: string }> {
  const names = getLogFileNames(log);
  await mkdir(names.dir, { recursive: true });
  const rotated = names.getRotatedPath(ROTATED);
  const chain = { head: CHAIN_START, seq: 0, previous: '' };
  for (const [file, last] of [
    [rotated, 20],
    [log, COUNT],
  ] as const) {
    const header = {
      format: JOURNAL_FORMAT,
      stream: 'made',
      seq: chain.seq,
      stored_at_ns: '0',
      head: chain.head,
      inode: '1:1',
      previous: chain.previous,
    };
    let journal = formatHeader(header);
    let text = '';
    while (chain.seq < last) {
      chain.seq += 1;
      const line = buildEvent(chain.seq);
      text += `${line}\n`;
      const record = { kind: 'e', seq: chain.seq, storedAtNs: BigInt(chain.seq) } as const;
      chain.head = computeNextChainHead(chain.head, record, Buffer.from(line));
      journal += formatRecord({ ...record, end: Buffer.byteLength(text), head: chain.head });
    }
    await writeFile(file, text);
    await writeFile(names.getJournalPath(file), journal);
    chain.previous = path.basename(names.getJournalPath(file));
  }
  await writeFile(`${rotated}.gz`, gzipSync(await readFile(rotated)));
  await rm(rotated);
  return { gz: `${rotated}.gz` };
}

const buildEventIds = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => `e${from + i}`);

describe('colonnade audit with rotated and compressed files', () => {
  const resources = new AsyncDisposableStack();
  let cli: TestCli;
  let webhook: Awaited<ReturnType<typeof startFakeWebhook>>;
  let config: string;
  let log: string;
  before(async () => {
    cli = resources.use(await createBundledCli());
    webhook = resources.use(await startFakeWebhook());
    config = await writeKubeconfig(cli.dir, { server: webhook.url });
    log = path.join(cli.dir, 'log', 'audit.log');
    await writeLog(log);
  });
  after(() => resources.disposeAsync());

  const replay = async (args: readonly string[], env: Record<string, string> = {}, from = log) => {
    webhook.accepted.length = 0;
    const command = ['audit', 'replay', '--log', from, '--webhook-config', config, '--qps', '1000', '--json'];
    const result = await cli.pipe([...command, ...args], { env });
    return { ...result, result: result.stdout === '' ? {} : (JSON.parse(result.stdout) as object) };
  };

  test('find shows both users of an impersonated request', { skip }, async () => {
    const { output } = await cli.terminal(['audit', 'find', '--log', log, '--user', 'jane']);
    assert.match(output, /TIME +USER[\s\S]*ann as jane/u);
  });

  test('a script gets seven fields per record, and remarks on standard error', async () => {
    for (const words of [['find'], ['tail', '--once']]) {
      const { stdout, stderr } = await cli.pipe(['audit', ...words, '--log', log, '--user', 'jane']);
      assert.match(stdout, /^(?:\S+ {2}ResponseComplete {2}ann(?: {2}\S+){4}\n)+$/u);
      assert.match(stderr, /ann as jane/u);
    }
  });

  test("replay sends exactly a gap record's range, in order", async () => {
    const { code, stderr } = await replay(['--from-seq', '18', '--to-seq', '23']);
    assert.equal(code, 0, stderr);
    assert.deepEqual(webhook.ids(), buildEventIds(18, 23));
    await replay(['--from-seq', '28']);
    assert.deepEqual(webhook.ids(), buildEventIds(28, COUNT));
    await replay(['--to-seq', '2']);
    assert.deepEqual(webhook.ids(), buildEventIds(1, 2));
    await replay(['--from-seq', '18', '--to-seq', '23', '--verb', 'get']);
    assert.deepEqual(webhook.ids(), ['e18', 'e21']);
  });

  test('replay reports a partly missing range and fails', async () => {
    for (const [args, expectedMessage, expectedSent] of [
      [['--from-seq', '999999'], /sequences 999999 to 999999 are not/u, 0],
      [['--from-seq', '29', '--to-seq', '40'], /sequences 31 to 40 are not/u, 2],
    ] as const) {
      const { code, stderr } = await replay(args);
      assert.deepEqual([code, webhook.ids().length], [8, expectedSent], stderr);
      assert.match(stderr, expectedMessage);
    }
    const missingLog = path.join(cli.dir, 'gone', 'audit.log');
    await rm((await writeLog(missingLog)).gz);
    const { code, stderr } = await replay(['--from-seq', '1', '--to-seq', '20'], {}, missingLog);
    assert.equal(code, 8);
    assert.match(stderr, /sequences 1 to 20 are not/u);
  });

  test('replay counts the records that the webhook rejects, even if that is all of them', async (t) => {
    webhook.setBehavior((batch, response) => void (batch.length > 0 && response.writeHead(422).end()));
    t.after(() => webhook.setBehavior(undefined));
    const { code, stdout, stderr } = await replay(['--from-seq', '1', '--to-seq', '4', '--tries', '1']);
    assert.equal(code, 8, stderr);
    assert.equal(JSON.parse(stdout).refused, 4);
  });

  test('refuses a --token-id that cannot be an ID, without repeating it', async () => {
    for (const text of ['', '9f2c41d', '9f2c41d0…', `col_${TOKEN_ID}_half-a-secret`]) {
      const { code, stderr } = await cli.pipe(['audit', 'find', '--log', log, `--token-id=${text}`]);
      assert.equal(code, 2, text);
      assert.match(stderr, /whole ID/u);
      assert.doesNotMatch(stderr, /9f2c41d/u);
    }
  });

  test('says that --token-id needs the whole ID only if nothing matches', async () => {
    for (const words of [['find'], ['find', '--json'], ['tail', '--once']]) {
      const search = (id: string) => cli.pipe(['audit', ...words, '--log', log, '--token-id', id]);
      const missed = await search(TOKEN_ID.slice(0, 8));
      assert.deepEqual([missed.code, missed.stdout], [0, '']);
      assert.match(missed.stderr, /whole ID/u);
      const found = await search(TOKEN_ID);
      assert.deepEqual([found.code, found.stdout !== ''], [0, true]);
      assert.doesNotMatch(found.stderr, /whole ID/u);
    }
  });

  test('refuses a --since that is later than --until', async () => {
    const { code, stderr } = await cli.pipe([
      'audit',
      'find',
      '--log',
      log,
      '--since',
      '1m',
      '--until',
      '5m',
    ]);
    assert.deepEqual([code, stderr.includes('--since must not be later')], [2, true], stderr);
  });

  test('refuses an invalid range before sending anything', async () => {
    for (const args of [
      ['--from-seq', 'x'],
      ['--from-seq', '-1'],
      ['--from-seq', '5', '--to-seq', '4'],
    ]) {
      const { code, stderr } = await replay(args);
      assert.equal(code, 2, stderr);
      assert.deepEqual(webhook.ids(), []);
    }
  });

  test("replay applies the webhook's policy, from the option or from audit-sink's setting", async () => {
    const policy = await writePrivateFile(
      cli.dir,
      'policy.yaml',
      'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- {level: None, verbs: [get]}\n- {level: Metadata}\n',
    );
    // e12 is a get, but its colonnade/floor annotation keeps the policy from dropping it.
    const expectedIds = ['e10', 'e11', 'e12', 'e13', 'e14'];
    for (const [args, env] of [
      [['--policy', policy], {}],
      [[], { AUDIT_WEBHOOK_POLICY_FILE: policy }],
    ] as const) {
      const { result, code } = await replay(['--from-seq', '9', '--to-seq', '15', ...args], env);
      assert.equal(code, 0);
      assert.deepEqual(webhook.ids(), expectedIds);
      assert.ok(webhook.accepted.every((event) => (event as { level: string }).level === 'Metadata'));
      assert.ok(webhook.accepted.every((event) => !('requestObject' in (event as object))));
      assert.equal((result as { filtered: number }).filtered, 2);
    }
    const badPolicy = await writePrivateFile(
      cli.dir,
      'bad.yaml',
      'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: []\n',
    );
    for (const file of [badPolicy, path.join(cli.dir, 'none.yaml')]) {
      const { code, stderr } = await replay(['--policy', file]);
      assert.equal(code, 2);
      assert.ok(stderr.includes(file), stderr);
      assert.deepEqual(webhook.ids(), []);
    }
  });

  test('every command reports a truncated compressed file instead of treating it as complete', async () => {
    const truncatedLog = path.join(cli.dir, 'cut', 'audit.log');
    const { gz } = await writeLog(truncatedLog);
    const bytes = await readFile(gz);
    await writeFile(gz, bytes.subarray(0, bytes.length / 2));
    const name = path.basename(gz, '.gz');
    const verified = await cli.pipe(['audit', 'verify', '--log', truncatedLog, '--offline', '--json']);
    assert.equal(verified.code, 8, verified.stderr);
    const { fault } = JSON.parse(verified.stdout) as { fault: { what: string; file: string } };
    assert.deepEqual([fault.what, fault.file], ['file_unreadable', name]);
    for (const result of [
      await cli.pipe(['audit', 'find', '--log', truncatedLog, '--verb', 'create']),
      await cli.pipe(['audit', 'tail', '--log', truncatedLog, '--lines', '100', '--once']),
      await replay([], {}, truncatedLog),
      await replay(['--from-seq', '1'], {}, truncatedLog),
    ]) {
      assert.equal(result.code, 3, result.stderr);
      assert.ok(result.stderr.includes(name), result.stderr);
    }
    // Queries that don't need the truncated file still work.
    const last = await cli.pipe(['audit', 'tail', '--log', truncatedLog, '--lines', '2', '--once', '--json']);
    assert.equal(last.code, 0, last.stderr);
    assert.deepEqual(last.stdout.match(/"e\d+"/gu), ['"e29"', '"e30"']);
  });

  test('reports records that are not in a journal, and neither shows nor sends them', async () => {
    const forgedLog = path.join(cli.dir, 'forged', 'audit.log');
    await writeLog(forgedLog);
    await writeFile(
      getLogFileNames(forgedLog).getRotatedPath('2020-01-01T00-00-00.000'),
      `${buildEvent(31)}\n`,
    );
    const findResult = await cli.pipe(['audit', 'find', '--log', forgedLog, '--json']);
    assert.deepEqual([findResult.code, findResult.stdout.trimEnd().split('\n').length], [8, COUNT]);
    assert.match(findResult.stderr, /audit-2020-01-01T00-00-00\.000\.log has no journal/u);
    const replayResult = await replay([], {}, forgedLog);
    assert.deepEqual([replayResult.code, webhook.ids().length], [8, COUNT]);
    const verified = await cli.pipe(['audit', 'verify', '--log', forgedLog, '--offline', '--json']);
    assert.equal(verified.code, 8);
    assert.equal((JSON.parse(verified.stdout) as { fault: { what: string } }).fault.what, 'file_unvouched');
  });

  test('reports a log that is a folder instead of treating it as complete', async () => {
    const folder = path.join(cli.dir, 'folder', 'audit.log');
    await writeLog(folder);
    await rm(folder);
    await mkdir(folder);
    const verified = await cli.pipe(['audit', 'verify', '--log', folder, '--offline']);
    assert.equal(verified.code, 8, verified.stderr);
    assert.match(verified.stdout, /file_unreadable in audit\.log/u);
    const findResult = await cli.pipe(['audit', 'find', '--log', folder]);
    assert.deepEqual([findResult.code, findResult.stderr.includes(folder)], [3, true], findResult.stderr);
  });

  test('find accepts resource/subresource, as in a policy', async () => {
    const find = async (resource: string) =>
      (await cli.pipe(['audit', 'find', '--log', log, '--resource', resource, '--json'])).stdout;
    assert.equal((await find('pillars/reveal')).split('\n').length, COUNT + 1);
    assert.equal((await find('pillars')).split('\n').length, COUNT + 1);
    assert.equal(await find('pillars/versions'), '');
  });
});
