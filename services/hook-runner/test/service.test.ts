import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  buildSystemEvent,
  encode,
  eventSubject,
  type HookRun,
  hooksGenerationProgress,
  hooksRunVetoEvent,
  KEY_EVENT_SOURCE,
  startCall,
  zCloudEvent,
} from '@colonnade/contracts';
import { type PreparedRunner, prepareRunner } from '@colonnade/test-support/hook-runner/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { HOOK_EVENT_NAMES } from '../src/run/hook-events.ts';

const minion = {
  master: 'east',
  id: 'web-1',
  facts: {
    hostname: 'web-1.example',
    os_name: 'Debian',
    os_version: '13',
    os_service_pack: '',
    os_string: 'Debian GNU/Linux 13 (trixie)',
    ips: ['192.0.2.7', '2001:db8::7'],
    agent_type: 'salt',
    roles: ['web', 'cache'],
  },
};

describe('a runner', () => {
  let prepared: PreparedRunner;
  let url: string;
  before(async () => {
    prepared = await prepareRunner();
    ({ url } = await prepared.start());
  });
  after(() => prepared[Symbol.asyncDispose]());

  const waitForLine = (line: string) =>
    waitFor(`the line ${line}`, async () => (await prepared.readOutput()).includes(line));

  test('creates missing folders with a README and an example, and leaves existing ones alone', async () => {
    assert.deepEqual((await readdir(prepared.hooksDir)).sort(), [...HOOK_EVENT_NAMES].sort());
    const folder = path.join(prepared.hooksDir, 'node-pre-deletion');
    assert.deepEqual(await readdir(folder), ['10-example.disabled', 'README.md']);
    await writeFile(path.join(folder, 'README.md'), 'mine');
    await using secondRunner = await prepared.start();
    assert.ok(secondRunner.url);
    assert.equal(await readFile(path.join(folder, 'README.md'), 'utf8'), 'mine');
  });

  test('gives the hooks of each event the parameters Rudder documents', async () => {
    const printEnvScript =
      'echo "$(basename "$PWD") $(env | grep ^RUDDER | LC_ALL=C sort | tr "\\n" "|")" >> $OUT';
    for (const event of [
      'node-inventory-received-pending',
      'node-inventory-received-accepted',
      'node-post-acceptance',
      'node-post-deletion',
    ] as const) {
      await prepared.addHook(event, '10', printEnvScript);
    }
    const subject = '/masters/east/minions/web-1';
    await prepared.publish('minion.inventory-received', subject, { ...minion, state: 'pending' });
    await prepared.publish('minion.registered', subject, minion);
    await prepared.publish('minion.inventory-received', subject, { ...minion, state: 'accepted' });
    await prepared.publish('minion.deleted', subject, { master: 'east', id: 'web-1', collections: [] });
    await waitFor('four runs', async () => (await prepared.readOutput()).length === 4);
    const node = 'RUDDER_AGENT_TYPE=salt|RUDDER_NODE_HOSTNAME=web-1.example|RUDDER_NODE_ID=web-1|';
    const system =
      'RUDDER_NODE_IPS=192.0.2.7 2001:db8::7|RUDDER_NODE_OS_NAME=Debian|RUDDER_NODE_OS_SP=|' +
      'RUDDER_NODE_OS_STRING=Debian GNU/Linux 13 (trixie)|RUDDER_NODE_OS_VERSION=13|RUDDER_NODE_POLICY_SERVER_ID=east|';
    const share = path.join(prepared.dir, 'state', 'share', 'east', 'web-1');
    assert.deepEqual(await prepared.readOutput(), [
      `node-inventory-received-pending ${node}${system}`,
      `node-post-acceptance ${node}RUDDER_NODE_POLICY_SERVER_ID=east|`,
      `node-inventory-received-accepted ${node}${system}`,
      `node-post-deletion RUDDER_AGENT_TYPE=salt|RUDDER_NODE_HOSTNAME=web-1|RUDDER_NODE_ID=web-1|RUDDER_NODE_POLICY_SERVER_ID=east|RUDDER_NODE_ROLES=|RUDDER_POLICIES_DIRECTORY_ARCHIVE=${share}/rules.archive|RUDDER_POLICIES_DIRECTORY_CURRENT=${share}/rules|RUDDER_POLICIES_DIRECTORY_NEW=${share}/rules.new|`,
    ]);
    const records = await waitFor('their records', async () => {
      const matching = (await prepared.readAuditRecords()).filter((record) => record.startsWith('node-'));
      return matching.length >= 4 ? matching : undefined;
    });
    // Each run gets one record, and hooks that succeed get none of their own.
    assert.deepEqual(records, [
      'node-inventory-received-pending undefined ok',
      'node-post-acceptance undefined ok',
      'node-inventory-received-accepted undefined ok',
      'node-post-deletion undefined ok',
    ]);
  });

  test('passes a rejected inventory to hooks in a private file', async () => {
    await prepared.addHook(
      'node-inventory-received-failed',
      '10',
      'echo "failed $(stat -c %a "$RUDDER_INVENTORY_PATH") $(cat "$RUDDER_INVENTORY_PATH") $COLONNADE_ERROR_MESSAGE" >> $OUT',
    );
    const data = { inventory: '{"not": "one', reason: 'no JSON' };
    await prepared.publish('minion.inventory-failed', '/inventories', data);
    await waitForLine('failed 600 {"not": "one no JSON');
  });

  test("gives hooks the details of Colonnade's own events, but no pillar values", async () => {
    await prepared.addHook(
      'pillar-changed',
      '10',
      'echo "$COLONNADE_EVENT_TYPE $COLONNADE_EVENT_SUBJECT $COLONNADE_EVENT_DATA" >> $OUT',
    );
    await prepared.publish('pillar.updated', '/pillars/p1', { pid: 'p1', name: 'motd' });
    await waitForLine('colonnade.pillar.updated.v1 /pillars/p1 {"name":"motd","pid":"p1"}');
    await prepared.publish('estate.imported', '/import', { scopes: ['base'] });
    await waitForLine('colonnade.estate.imported.v1 /import {"scopes":["base"]}');
  });

  test('gives external-event hooks the events of outside services, whatever type they claim', async () => {
    await prepared.addHook(
      'external-event',
      '10',
      'echo "$COLONNADE_EVENT_SOURCE $COLONNADE_EVENT_TYPE $COLONNADE_EVENT_ID $COLONNADE_EVENT_DATA" >> $OUT',
    );
    const source = 'urn:colonnade:service:shop';
    const { id } = await prepared.publishServiceEvent('shop', 'order.placed', { total: 42 });
    await waitForLine(`${source} order.placed ${id} {"total":42}`);
    const before = await prepared.readOutput();
    const forged = await prepared.publishServiceEvent('shop', 'colonnade.pillar.updated.v1', {});
    await waitForLine(`${source} colonnade.pillar.updated.v1 ${forged.id} {}`);
    assert.equal((await prepared.readOutput()).length, before.length + 1);
  });

  test('runs events with the same subject in order, and an error does not block later ones', async () => {
    await prepared.addHook('pillar-changed', '10', 'echo "order $COLONNADE_EVENT_CLOCK" >> $OUT; exit 9');
    const clocks: string[] = [];
    for (let i = 0; i < 20; i++) {
      clocks.push((await prepared.publish('pillar.updated', '/pillars/p2', { pid: 'p2' })).clock);
    }
    await waitForLine(`order ${clocks.at(-1)}`);
    const ran = (await prepared.readOutput())
      .filter((line) => line.startsWith('order '))
      .map((line) => line.slice(6));
    assert.deepEqual(ran, clocks);
  });

  test('reports hooks that warned, failed, were killed or were slow in the log, the metrics and the audit log', async () => {
    await prepared.addHook('key-changed', '10', 'echo careful; exit 40');
    const warned = path.join(prepared.dir, 'warned');
    const waitScript = `until [ -e ${warned} ]; do sleep 0.01; done`;
    await prepared.addHook('key-changed', '20', `# HOOK_WARN_TIMEOUT = 1 ms\n${waitScript}`);
    await prepared.addHook('key-changed', '30', 'exit 0');
    await prepared.addHook('key-changed', '40', '# HOOK_KILL_TIMEOUT = 50 ms\nsleep 600');
    await prepared.addHook('key-changed', '50', 'exit 0');
    await prepared.publish('key.activated', '/keys/k2', { kid: 'k2' });
    await waitFor(
      'the warning',
      () => prepared.findLogEntries('hook has exceeded its warning timeout').length > 0,
    );
    await writeFile(warned, '');
    const records = await waitFor('the records', async () => {
      const matching = (await prepared.readAuditRecords()).filter((record) =>
        record.startsWith('key-changed'),
      );
      return matching.length >= 4 ? matching : undefined;
    });
    assert.deepEqual(records.sort(), [
      'key-changed 10 warning',
      'key-changed 20 slow',
      'key-changed 40 killed',
      'key-changed undefined error',
    ]);
    const outputLine = prepared.findLogEntries('hook output').find(({ event }) => event === 'key-changed');
    assert.deepEqual([outputLine?.hook, outputLine?.stream, outputLine?.line], ['10', 'stdout', 'careful']);
    const ended = prepared.findLogEntries('hook ended').filter(({ event }) => event === 'key-changed');
    assert.deepEqual(
      ended.map(({ hook, level }) => `${hook} ${level}`),
      ['10 warn', '20 debug', '30 debug', '40 error'],
    );
    assert.deepEqual(
      prepared.findLogEntries('hook has exceeded its warning timeout').map(({ hook }) => hook),
      ['20'],
    );
    const metrics = await (await fetch(`${url}/metrics`)).text();
    assert.match(
      metrics,
      /colonnade_hooks_total\{event="key-changed",status="killed",service="hook-runner"\} 1/u,
    );
    assert.match(metrics, /colonnade_hooks_slow_total\{event="key-changed",service="hook-runner"\} 1/u);
    assert.match(
      metrics,
      /colonnade_hook_runs_total\{event="key-changed",status="error",service="hook-runner"\} 1/u,
    );
  });

  test('skips an unreadable event and logs an error', async () => {
    const message = { subject: 'colonnade.events.v1.pillar.updated', msgId: 'x', payload: Buffer.from('{') };
    await prepared.api.publishDurable(message, startCall(5000));
    await waitFor('the line', () => prepared.findLogEntries('skipping an unreadable event').length === 1);
    const { clock } = await prepared.publish('pillar.updated', '/pillars/p3', { pid: 'p3' });
    await waitForLine(`order ${clock}`);
  });

  test('skips an event whose type does not match its subject, because permissions are granted by subject', async () => {
    await prepared.addHook('key-changed', '05', 'echo "key $COLONNADE_EVENT_ID" >> $OUT');
    await prepared.addHook('node-post-deletion', '05', 'echo deleted >> $OUT');
    const countSkipped = () => prepared.findLogEntries('skipping an unreadable event').length;
    const before = countSkipped();
    const kms = await prepared.bus.connectAs('crypto-kms');
    const publishAsKms = async (type: 'minion.deleted' | 'key.rotated', id: string) => {
      const attributes = { source: KEY_EVENT_SOURCE, subject: '/keys/pillars', incarnation: '1', id };
      const data = { master: 'east', id: 'web-1', collections: [], registered_by: 'ann' };
      const event = buildSystemEvent({ ...attributes, type, data });
      const payload = encode(zCloudEvent, event);
      await kms.publishDurable({ subject: eventSubject('key.rotated'), msgId: id, payload }, startCall(5000));
    };
    await publishAsKms('minion.deleted', 'forged');
    await publishAsKms('key.rotated', 'true');
    await waitForLine('key true');
    await waitFor('the line', () => countSkipped() === before + 1);
    assert.ok(!(await prepared.readOutput()).includes('deleted'));
  });

  const requestRun = (run: string, budgetMs = 10_000): Promise<HookRun> =>
    prepared.api.request(
      hooksRunVetoEvent,
      {
        event: 'node-pre-deletion',
        run,
        subject: '/masters/east/minions/web-1',
        by: 'alice',
        parameters: { RUDDER_NODE_ID: 'web-1', RUDDER_NODE_POLICY_SERVER_ID: 'east' },
      },
      startCall(budgetMs),
    );

  test("returns the hook's output with a veto, and allows the action if there are no hooks", async () => {
    assert.deepEqual(await requestRun('a'), { status: 'ok', results: [], not_run: [] });
    await prepared.addHook('node-pre-deletion', '10', 'echo asked; echo "in use" >&2; exit 3');
    await prepared.addHook('node-pre-deletion', '20', 'exit 0');
    const { status, results, not_run } = await requestRun('b');
    assert.deepEqual([status, not_run], ['error', ['20']]);
    const [{ duration_ms, ...veto } = { duration_ms: -1 }] = results;
    assert.ok(duration_ms >= 0);
    assert.deepEqual(veto, { hook: '10', status: 'error', reason: 'exit code 3', message: 'in use' });
    await prepared.addHook('node-pre-deletion', '10', 'exit 0');
    assert.equal((await requestRun('b')).status, 'ok');
  });

  test('a repeated request shares the result of the run in progress', async () => {
    await prepared.addHook(
      'node-pre-deletion',
      '10',
      `echo asked >> $OUT; until [ -e ${prepared.dir}/go ]; do sleep 0.01; done`,
    );
    await assert.rejects(requestRun('c', 300), { code: 'unavailable' });
    const repeated = requestRun('c');
    // The runner handles requests in order, so once this returns it has received the second one.
    await prepared.api.request(hooksGenerationProgress, {}, startCall(30_000));
    await writeFile(path.join(prepared.dir, 'go'), '');
    assert.equal((await repeated).status, 'ok');
    assert.deepEqual(
      (await prepared.readOutput()).filter((line) => line === 'asked'),
      ['asked'],
    );
  });

  test('rejects requests from other services', async () => {
    const thief = await prepared.bus.connectAs('pillar-merger');
    const request = { event: 'node-pre-deletion', run: 'x', subject: 'x', by: 'x', parameters: {} } as const;
    await assert.rejects(thief.request(hooksRunVetoEvent, request, startCall(1000)));
  });
});
