import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { EVENTS_DEAD_STREAM } from '@colonnade/contracts';
import { prepareRunner } from '@colonnade/test-support/hook-runner/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

test("retries a service's event when its hook fails, and eventually makes it a dead letter", async () => {
  await using prepared = await prepareRunner();
  await prepared.addHook('external-event', '10', 'echo "$COLONNADE_EVENT_ID" >> $OUT; exit 1');
  await prepared.start({ HOOKS_RETRY_MS: '0' });
  const { id } = await prepared.publishServiceEvent('shop', 'order.placed', {});
  const observer = await prepared.bus.connectObserver();
  const countDeadLetters = async () => {
    const info = await observer.request(`$JS.API.STREAM.INFO.${EVENTS_DEAD_STREAM}`);
    return info.json<{ state: { messages: number } }>().state.messages;
  };
  await waitFor('the letter', async () => (await countDeadLetters()) === 1, { limitMs: 60_000 });
  await observer.close();
  assert.deepEqual(await prepared.readOutput(), [id, id]);
});

test('a new state folder restores the history and queued retries from the copy', async () => {
  await using prepared = await prepareRunner();
  const provisioner = await prepared.bus.connectAs('provisioner');
  await (await provisioner.planStreams({ maxHookHistoryBytes: 2 ** 20 })).apply();
  const start = (name: string, HOOKS_HISTORY_COPY = 'true') =>
    prepared.start({ HOOKS_STATE_DIR: `${prepared.dir}/${name}`, HOOKS_HISTORY_COPY });
  const selectRows = (name: string, from: string) => {
    using db = new DatabaseSync(`${prepared.dir}/${name}/hooks.sqlite`, { readOnly: true, timeout: 5000 });
    return db.prepare(`SELECT rowid, * FROM ${from}`).all();
  };
  const waitForRows = (name: string, from: string, count: number) =>
    waitFor(`${count} of ${from}`, async () => selectRows(name, from).length === count, { limitMs: 60_000 });
  const setPassingEvent = (id: string) =>
    prepared.addHook('external-event', '10', `[ "$COLONNADE_EVENT_ID" = ${id} ]`);

  await setPassingEvent('o-1');
  const withoutCopy = await start('old', 'false');
  await prepared.publishServiceEvent('shop', 'order.placed', {});
  await waitForRows('old', "runs WHERE status = 'ok'", 1);
  await withoutCopy[Symbol.asyncDispose]();
  const old = await start('old');
  // Publish one at a time. In a single batch they would run concurrently, and their order in the history would vary.
  for (const total of [2, 3]) {
    await prepared.publishServiceEvent('shop', 'order.placed', { total });
    await waitForRows('old', 'retries', total - 1);
  }
  await waitForRows('old', 'uncopied', 0);
  await setPassingEvent('o-2');
  await waitForRows('old', 'retries', 1);
  // Wait for the other event's retry to finish too. Its next retry is then ten seconds away.
  await waitForRows('old', 'retries WHERE tries >= 2', 1);
  const history = (name: string) =>
    ["runs WHERE status = 'ok'", "results WHERE result ->> 'status' = 'ok'"].map((from) =>
      selectRows(name, from),
    );
  const before = history('old');
  await waitForRows('old', 'uncopied', 0);
  await old[Symbol.asyncDispose]();

  await setPassingEvent('o-3');
  await start('new');
  await waitForRows('new', "runs WHERE status = 'ok'", 3);
  await waitForRows('new', 'retries', 0);
  assert.deepEqual(
    history('new').map((tableRows) => tableRows.slice(0, 2)),
    before,
  );
  assert.equal(selectRows('new', "touches WHERE cause = 'a new state folder'").length, 1);
});
