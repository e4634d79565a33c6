import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import { after, beforeEach, test } from 'node:test';
import {
  hooksHistory,
  hooksList,
  hooksRunManually,
  hooksRunVetoEvent,
  startCall,
} from '@colonnade/contracts';
import { prepareRunner } from '@colonnade/test-support/hook-runner/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const world = await prepareRunner();
after(() => world[Symbol.asyncDispose]());
await world.start();
beforeEach(async () => {
  await rm(`${world.hooksDir}/external-event`, { recursive: true, force: true });
  await writeFile(`${world.dir}/out`, '');
});
const waitForLine = (line: string) =>
  waitFor(line, async () => (await world.readOutput()).includes(line), { limitMs: 30_000 });

test('a hook runs only for the events that it names, unless it names them wrongly', async () => {
  const echoScript = 'echo "$(basename $0) $COLONNADE_EVENT_SERVICE:$COLONNADE_EVENT_TYPE" >> $OUT';
  await world.addHook('external-event', 'a', `# HOOK_EVENTS = shop:order.*, *:paid\n${echoScript}`);
  await world.addHook('external-event', 'b', `# HOOK_EVENTS=shop:last\n${echoScript}`);
  for (const type of ['order.placed', 'other', 'paid', 'last'])
    await world.publishServiceEvent('shop', type, {}, '');
  await waitForLine('b shop:last');
  assert.deepEqual(await world.readOutput(), ['a shop:order.placed', 'a shop:paid', 'b shop:last']);

  await world.addHook('external-event', 'c', `# HOOK_EVENTS=order.placed\n${echoScript}`);
  await world.publishServiceEvent('bank', 'other', {});
  await waitForLine('c bank:other');
  const listed = await world.api.request(hooksList, { event: 'external-event' }, startCall(30_000));
  assert.match(JSON.stringify(listed), /HOOK_EVENTS is ignored.*SERVICE:TYPE/u);
  assert.match(JSON.stringify(listed), /shop:last/u);
});

test("a retry repeats a service's event once, however often it is asked for", async () => {
  await world.addHook('external-event', 'a', 'echo first >> $OUT');
  await world.addHook('external-event', 'b', '[ -e $OUT.fixed ] && echo "$COLONNADE_EVENT_DATA" >> $OUT');
  await world.publishServiceEvent('shop', 'paid', { card: 'visa-4111' }, '/retried');
  const filter = { status: 'error', search: 'RETRIED', limit: 1, with_details: true } as const;
  const failed = await waitFor(
    'the failure',
    async () => (await world.api.request(hooksHistory, filter, startCall(30_000))).runs[0],
  );
  assert.equal(failed.can_retry, true);
  const retry = (event = 'external-event') =>
    world.api.request(hooksRunManually, { event, retry: failed.run, by: 'ann' }, startCall(30_000));
  assert.equal((await retry()).status, 'error');
  await assert.rejects(retry('pillar-changed'), { code: 'not_found' });
  await writeFile(`${world.dir}/out.fixed`, '');
  const replies = [...(await Promise.all([retry(), retry()])), await retry()];
  assert.deepEqual(
    replies.map(({ status }) => status),
    ['ok', 'ok', 'ok'],
  );
  assert.doesNotMatch(JSON.stringify(replies), /visa/u);
  assert.deepEqual(await world.readOutput(), ['first', '{"card":"visa-4111"}']);
});

test('a rehearsal runs no hook, and allows nothing that one might have vetoed', async () => {
  await using rehearsal = await prepareRunner();
  await rehearsal.addHook('node-pre-deletion', 'a', 'echo asked >> $OUT');
  await rehearsal.start({ REHEARSAL: 'true' });
  const parameters = { RUDDER_NODE_ID: 'web-1', RUDDER_NODE_POLICY_SERVER_ID: 'east' };
  const request = { run: 'a', subject: '/masters/east/minions/web-1', by: 'alice', parameters };
  const { status, results } = await waitFor('the leader', () =>
    rehearsal.api.request(hooksRunVetoEvent, { event: 'node-pre-deletion', ...request }, startCall(30_000)),
  );
  assert.deepEqual([status, await rehearsal.readOutput()], ['error', []]);
  assert.match(String(results[0]?.reason), /rehearsal/u);
});

test('a slow hook holds up only its own subject', async () => {
  const holdFile = `${world.dir}/hold`;
  await writeFile(holdFile, '');
  const waitScript = `while [ $COLONNADE_EVENT_TYPE = slow ] && [ -e ${holdFile} ]; do sleep 0.1; done`;
  await world.addHook('external-event', 'a', `${waitScript}; echo $COLONNADE_EVENT_TYPE >> $OUT`);
  const quick = Array.from({ length: 20 }, (_, i) => `quick${i}`);
  for (const type of ['slow', 'behind']) await world.publishServiceEvent('shop', type, {}, '/slow');
  for (const type of quick) await world.publishServiceEvent('shop', type, {}, '/quick');
  await waitForLine('quick19');
  await rm(holdFile);
  await waitForLine('behind');
  assert.deepEqual(await world.readOutput(), [...quick, 'slow', 'behind']);
});

test("one service's backlog holds up no other service", async () => {
  await using busy = await prepareRunner();
  const holdFile = `${busy.dir}/hold`;
  await writeFile(holdFile, '');
  const waitScript = `while [ $COLONNADE_EVENT_SERVICE = shop ] && [ -e ${holdFile} ]; do sleep 0.1; done`;
  await busy.addHook('external-event', 'a', `${waitScript}; echo $COLONNADE_EVENT_SERVICE >> $OUT`);
  await Promise.all(Array.from({ length: 340 }, () => busy.publishServiceEvent('shop', 'slow', {}, '/slow')));
  await busy.publishServiceEvent('bank', 'quick', {});
  await busy.start();
  try {
    await waitFor('a hook', async () => (await busy.readOutput()).length > 0, { limitMs: 30_000 });
    assert.deepEqual(await busy.readOutput(), ['bank']);
  } finally {
    await rm(holdFile);
  }
});

test('a service gets the next free slot, however many subjects of another are waiting', async () => {
  await using busy = await prepareRunner();
  await busy.addHook('external-event', 'a', 'echo $COLONNADE_EVENT_SERVICE >> $OUT');
  for (const service of ['shop', 'shop', 'shop', 'bank']) await busy.publishServiceEvent(service, 'paid', {});
  await busy.start({ HOOKS_CONCURRENCY: '1' });
  await waitFor('the hooks', async () => (await busy.readOutput()).length === 4, { limitMs: 30_000 });
  assert.deepEqual(await busy.readOutput(), ['shop', 'bank', 'shop', 'shop']);
});
