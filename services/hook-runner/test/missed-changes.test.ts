import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { affectedMinionsConsumer, EVENTS_STREAM } from '@colonnade/contracts';
import { eventually } from '@colonnade/test-support/eventually';
import { prepareRunner } from '@colonnade/test-support/hook-runner/harness';
import { recordMinionsTouchedByEvents } from '../src/consume-events.ts';
import { forgetPosition, watchMissedChanges } from '../src/missed-changes.ts';

test('a state folder catches up only if its changes went to another one, or expired', async (t) => {
  await using prepared = await prepareRunner();
  const bus = await prepared.bus.connectAs('hook-runner');
  const ignore = () => {};

  /** Handles one waiting event with a folder, and returns how often the folder had to catch up. */
  async function countCatchUps(folder: string): Promise<number> {
    const dir = path.join(prepared.dir, folder);
    await mkdir(dir, { recursive: true });
    const { clock } = await prepared.publish('estate.imported', '/import', { scopes: ['base'] });
    const onMissed = t.mock.fn();
    const stop = new AbortController();
    const watched = await watchMissedChanges(bus, dir, onMissed, stop.signal);
    const consuming = recordMinionsTouchedByEvents(
      watched,
      ignore,
      ignore,
      { eventFailed: ignore },
      stop.signal,
    );
    await eventually(
      'the acknowledgement',
      async () => (await bus.readConsumerState(affectedMinionsConsumer)).ackedSeq === Number(clock),
    ).finally(() => stop.abort());
    await consuming;
    return onMissed.mock.callCount();
  }

  assert.equal(await countCatchUps('real'), 0, 'the first start');
  assert.equal(await countCatchUps('real'), 0, 'a restart');
  assert.equal(await countCatchUps('other'), 0, 'a folder without a position');
  assert.equal(await countCatchUps('real'), 1, 'the return of the real folder');
  await forgetPosition(path.join(prepared.dir, 'other'));
  assert.equal(await countCatchUps('other'), 0, 'a standby that takes over');

  const observer = await prepared.bus.connectObserver();
  const request = async (action: string, body?: object) =>
    (await observer.request(`$JS.API.STREAM.${action}.${EVENTS_STREAM}`, JSON.stringify(body))).json<{
      config: object;
    }>();
  const expireEvents = async () => {
    const { config } = await request('INFO');
    await request('UPDATE', { ...config, max_age: 100_000_000, duplicate_window: 100_000_000 });
    await eventually(
      'the expiry',
      async () => (await bus.readConsumerState(affectedMinionsConsumer)).stream.messages === 0,
    );
    await request('UPDATE', config);
  };
  await expireEvents();
  assert.equal(await countCatchUps('other'), 0, 'changes that expired after they were received');
  await prepared.publish('estate.imported', '/import', { scopes: ['base'] });
  await expireEvents();
  assert.equal(await countCatchUps('other'), 1, 'a change that expired before it was received');
  await observer.close();
});
