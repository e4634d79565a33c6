import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { connectInspector } from '@colonnade/bus';
import {
  AUDIT_STREAM,
  auditSubject,
  CONSUMERS,
  STREAMS,
  startCall,
  taskStateSubject,
} from '@colonnade/contracts';
import { checkUnreachableReplicas } from '@colonnade/health';
import { getCliPath } from '@colonnade/test-support/bundles';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstreamManager, type StreamAPI } from '@nats-io/jetstream';

const CLI = getCliPath();
const WAIT = { limitMs: 60_000 };

/** Returns undefined during an election, when the answer comes from a follower that may be out of date. */
async function fetchAuditLeaderInfo(streams: StreamAPI) {
  const info = await streams.info(AUDIT_STREAM);
  return info.cluster?.leader ? info : undefined;
}

test('a cluster that loses the AUDIT leader keeps acknowledged records and accepts new ones', {
  skip: await skipWithout('nats'),
}, async () => {
  await using bus = await startRealBus({ cluster: true });
  const api = await bus.connectAs('pillar-api');
  const publish = (id: string) =>
    api.publishDurable(
      { subject: auditSubject('pillar-api'), msgId: id, payload: Buffer.from(id) },
      startCall(WAIT.limitMs),
    );
  for (let i = 0; i < 20; i++) await publish(`before-${i}`);
  const getStreamApi = async () => (await jetstreamManager(await bus.connectObserver())).streams;
  const { config, cluster } = await (await getStreamApi()).info(AUDIT_STREAM);
  assert.equal(config.num_replicas, 3);
  const leader = cluster?.leader ?? '';
  await bus.cluster?.getServer(leader).kill('SIGKILL');
  // The leader change is invisible to callers.
  const message = { subject: auditSubject('pillar-api'), msgId: 'after', payload: Buffer.from('after') };
  await api.publishDurable(message, startCall(WAIT.limitMs));
  const currentInfo = await waitFor(
    'the new leader',
    async () => fetchAuditLeaderInfo(await getStreamApi()),
    WAIT,
  );
  assert.notEqual(currentInfo.cluster?.leader, leader);
  assert.equal(currentInfo.state.messages, 21);
  await using inspector = await connectInspector({
    servers: bus.cluster?.urls ?? '',
    nkeySeed: bus.getNkeySeed('operator'),
    name: 'test',
    logger: console,
  });
  const isLeaderReportedBehind = async () =>
    (await inspector.listStreams()).every(({ copies, behind }) => copies === 3 && behind.join() === leader);
  await waitFor('the operator to see which server is gone', isLeaderReportedBehind, WAIT);
  // Each consumer elects its own leader, and `status` queries the consumers too.
  await waitFor('the leaders of the consumers', () => inspector.listConsumers(), WAIT);
  // On a busy machine, a healthy server can miss a few heartbeats too.
  const isOnlyLeaderReported = async () => {
    const titles = checkUnreachableReplicas('NATS server', (await api.survey()).streams).map(
      (finding) => finding.problem?.title,
    );
    assert.match(titles.join('\n'), new RegExp(`^The NATS server ${leader} is unreachable.*$`, 'u'));
    return true;
  };
  await waitFor('health to name that server alone', isOnlyLeaderReported, WAIT);
  await using home = await tempDir('status');
  const nkeyFile = path.join(home.path, 'operator.nk');
  await writeFile(nkeyFile, bus.getNkeySeed('operator'), { mode: 0o600 });
  const env = { HOME: home.path, COLONNADE_NATS_URL: bus.cluster?.urls, COLONNADE_NATS_NKEY_FILE: nkeyFile };
  const isShownInStatus = () => {
    const { stdout, stderr } = spawnSync(process.execPath, [CLI, 'status'], { env, encoding: 'utf8' });
    assert.match(stderr, new RegExp(`the NATS server ${leader} is unreachable`, 'u'));
    assert.match(stderr, /pillar-api does not answer/u, 'also where no service runs at all');
    assert.match(stdout, /^AUDIT .* 2\/3$/mu);
    return true;
  };
  await waitFor('status to show the lost copy', isShownInStatus, WAIT);
});

test('streams and consumers scale from three replicas to one and back without losing a record', {
  skip: await skipWithout('nats'),
}, async () => {
  // The cluster briefly keeps counting the space used by removed replicas.
  await using bus = await startRealBus({ cluster: true, auditWebhook: true, maxFileBytes: 256 * 1024 ** 2 });
  const api = await bus.connectAs('pillar-api');
  const message = { subject: auditSubject('pillar-api'), msgId: 'kept', payload: Buffer.from('kept') };
  await api.publishDurable(message, startCall(WAIT.limitMs));
  const provisioner = await bus.connectAs('provisioner');
  const manager = await jetstreamManager(await bus.connectObserver());
  // Earlier releases created consumers with their own replica count.
  for (const { stream, durable } of CONSUMERS)
    await waitFor(durable, () => manager.consumers.update(stream, durable, { num_replicas: 3 }), WAIT);
  for (const replicas of [1, 3, 1, 3]) {
    await provisioner.provisionStreams({ replicas });
    const countReplicas = async () => {
      const infos = [
        ...(await Promise.all(STREAMS.map((name) => manager.streams.info(name)))),
        ...(await Promise.all(
          CONSUMERS.map(({ stream, durable }) => manager.consumers.info(stream, durable)),
        )),
      ];
      return infos.map(
        ({ cluster }) => 1 + (cluster?.replicas ?? []).filter(({ current }) => current).length,
      );
    };
    await waitFor(
      `${replicas} copies`,
      async () => (await countReplicas()).every((count) => count === replicas),
      WAIT,
    );
    const { state } = await waitFor('the leader of AUDIT', () => fetchAuditLeaderInfo(manager.streams), WAIT);
    assert.equal(state.messages, 1);
  }
});

test('when two writers create the same entry, one succeeds and the other is told that it lost', {
  skip: await skipWithout('nats'),
}, async () => {
  await using bus = await startRealBus({ cluster: true });
  const writers = [await bus.connectAs('pillar-api'), await bus.connectAs('pillar-api')];
  for (let i = 0; i < 200; i++) {
    const put = (writer: (typeof writers)[number]) =>
      writer.putEntry(taskStateSubject(`task-${i}`), Buffer.from('{}'), { ifAbsent: true });
    const stored = await Promise.all(writers.map(put));
    assert.deepEqual(stored.sort(), [false, true]);
  }
});
