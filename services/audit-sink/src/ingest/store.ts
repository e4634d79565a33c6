import { createHash } from 'node:crypto';
import type { Bus } from '@colonnade/bus';
import { auditSubject, type CallContext, ColonnadeError, startCall } from '@colonnade/contracts';
import { storeDeadLetter } from '../dead-letters.ts';
import type { Telemetry } from '../telemetry.ts';
import type { IngestedItem } from './parse-list.ts';

const CONCURRENCY = 32;
/** Well below the 30 seconds that a kube-apiserver waits for its webhook. */
const BUDGET_MS = 5000;

/**
 * Stores every valid event of a list in AUDIT, and the other items as dead letters. The message ID is a hash of the
 * content, so a list that is resent within the stream's duplicate window is stored only once.
 * @throws ColonnadeError `bus_unavailable` if some items were not stored, so that the sender retries
 */
export async function storeItems(
  bus: Bus,
  items: readonly IngestedItem[],
  telemetry: Telemetry,
): Promise<{ stored: number; dead: number }> {
  if (!bus.isConnected()) throw new ColonnadeError('bus_unavailable', 'the bus is not connected');
  const call = startCall(BUDGET_MS);
  const queue = [...items];
  const drainQueue = async () => {
    for (let item = queue.shift(); item !== undefined; item = queue.shift())
      await storeItem(bus, item, call, telemetry);
  };
  await Promise.all(Array.from({ length: Math.min(CONCURRENCY, items.length) }, drainQueue));
  const stored = items.filter(({ ok }) => ok).length;
  return { stored, dead: items.length - stored };
}

async function storeItem(
  bus: Bus,
  item: IngestedItem,
  call: CallContext,
  telemetry: Telemetry,
): Promise<void> {
  const msgId = `ingest:${createHash('sha256').update(item.payload).digest('hex')}`;
  const subject = auditSubject('audit-sink');
  if (item.ok) {
    await bus.publishDurable({ subject, msgId, payload: item.payload, allowDuplicate: true }, call);
    return;
  }
  const { reason, detail, payload } = item;
  await storeDeadLetter(bus, 'ingest', { reason, detail, seq: 0, subject, msgId, payload }, call);
  telemetry.deadLetter('ingest', 0, reason, detail);
}
