import type { Bus } from '@colonnade/bus';
import {
  buildSystemEvent,
  encode,
  eventMsgId,
  eventSubject,
  startCall,
  zCloudEvent,
} from '@colonnade/contracts';
import type { NextRound } from '@colonnade/service-kit/jobs';
import type { GenerationRecord, GenerationStore } from '../store/generation-store.ts';

const BUDGET_MS = 2000;

/**
 * Publishes `generation.finished` or `generation.failed` for the next generation whose event is still unpublished.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function publishGenerationEnd(
  bus: Pick<Bus, 'publishDurable'>,
  store: GenerationStore,
): Promise<NextRound> {
  const id = store.nextUnpublished();
  if (id === undefined) return;
  const record = store.find(id);
  if (record !== undefined) await bus.publishDurable(buildEndMessage(record), startCall(BUDGET_MS));
  store.markPublished(id);
  return 'more';
}

/** The event omits the failure reason, because that can contain arbitrary hook output. */
function buildEndMessage({ id, endedAt, status, updated, failed }: GenerationRecord) {
  const type = `generation.${status}` as const;
  const event = buildSystemEvent({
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
