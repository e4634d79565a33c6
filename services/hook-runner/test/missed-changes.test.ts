import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { affectedMinionsConsumer } from '@colonnade/contracts';
import { eventually } from '@colonnade/test-support/eventually';
import { prepareRunner } from '@colonnade/test-support/hook-runner/harness';
import { recordMinionsTouchedByEvents } from '../src/consume-events.ts';
import { forgetPosition, watchMissedChanges } from '../src/missed-changes.ts';

test('a state folder catches up only if another one has received its changes', async (t) => {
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
});
