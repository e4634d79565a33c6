// NATS delivers each change only once, so a state folder that was away misses those that its stand-in received.
import { readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import { affectedMinionsConsumer } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit/scheduling';
import { advanceSeenSeq, countExpiredEvents } from './expired-events.ts';

const FILE = '.position';
const RETRY_MS = 1000;

/** A standby that takes over has missed nothing, because the history's copy includes the pending changes. */
export function forgetPosition(stateDir: string): Promise<void> {
  return rm(path.join(stateDir, FILE), { force: true });
}

/**
 * Calls `onMissed` if changes that this folder has not seen were acknowledged, or have expired.
 * @returns a bus whose consumer records how far the folder has read
 */
export async function watchMissedChanges(
  bus: Pick<Bus, 'consume' | 'readConsumerState'>,
  stateDir: string,
  onMissed: () => void,
  signal: AbortSignal,
): Promise<Pick<Bus, 'consume'>> {
  const file = path.join(stateDir, FILE);
  let seenSeq = Number(await readFile(file, 'utf8').catch(() => '')) || 0;
  const save = async (seq: number): Promise<void> => {
    seenSeq = seq;
    // An outdated position costs only one extra generation, so the write may fail and needs no fsync.
    await writeFile(file, `${seq}\n`, { mode: 0o600 }).catch(() => {});
  };
  while (seenSeq > 0 && !signal.aborted) {
    const state = await bus.readConsumerState(affectedMinionsConsumer).catch(() => undefined);
    if (state === undefined) {
      await pause(RETRY_MS, signal);
      continue;
    }
    const goneSeq = Math.max(state.ackedSeq, state.stream.firstSeq - 1);
    if (goneSeq > seenSeq) {
      onMissed();
      await save(goneSeq);
    }
    break;
  }
  return {
    consume(consumer, options, stop) {
      const handle: typeof options.handle = async (batch, ...rest) => {
        if ((await countExpiredEvents(bus, consumer, seenSeq, batch)) > 0) onMissed();
        const verdicts = await options.handle(batch, ...rest);
        await save(advanceSeenSeq(seenSeq, batch));
        return verdicts;
      };
      return bus.consume(consumer, { ...options, handle }, stop);
    },
  };
}
