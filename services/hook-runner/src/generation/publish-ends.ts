import type { Bus } from '@colonnade/bus';
import {
  buildOwnEvent,
  encode,
  eventMsgId,
  eventSubject,
  startCall,
  zCloudEvent,
} from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit';
import type { GenerationRecord, GenerationStore } from '../store/generation-store.ts';
import type { Telemetry } from '../telemetry.ts';

const LOOK_EVERY_MS = 250;
const BUDGET_MS = 2000;
const RETRY_MS = 10_000;

/** Publishes `generation.finished` or `generation.failed` for each generation, until the signal. None is lost while NATS is away. */
export async function publishGenerationEnds(
  bus: Pick<Bus, 'publishDurable'>,
  store: GenerationStore,
  telemetry: Telemetry,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    try {
      const id = store.nextUnpublished();
      if (id === undefined) {
        await pause(LOOK_EVERY_MS, signal);
        continue;
      }
      const record = store.find(id);
      if (record !== undefined) await bus.publishDurable(messageOf(record), startCall(BUDGET_MS));
      store.notePublished(id);
    } catch (error) {
      telemetry.generationUnpublished(error);
      await pause(RETRY_MS, signal);
    }
  }
}

/** The event has no reason, because a hook may have written anything into it. */
function messageOf({ id, endedAt, status, updated, failed }: GenerationRecord) {
  const type = `generation.${status}` as const;
  const event = buildOwnEvent({
    id,
    type,
    source: 'urn:colonnade:generations',
    subject: `/generations/${id}`,
    time: endedAt,
    incarnation: id,
    data: { id, updated_count: BigInt(updated.length), failed_count: BigInt(failed.length) },
  });
  return {
    subject: eventSubject(type),
    msgId: eventMsgId(event),
    payload: encode(zCloudEvent, event),
    allowDuplicate: true,
  };
}
