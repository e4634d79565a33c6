import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstream } from '@nats-io/jetstream';
import type { Installation } from './installation.ts';

const LONG_WAIT = { limitMs: 120_000, everyMs: 250 };

type Delivery = { event: { id: string; type: string }; receipt: string };

/** Registers a service that subscribes to its own events, and gives it a dead letter and an acknowledged event. */
export async function startSubscriber({ stack }: Installation, service: string, owner: string) {
  const { admin, register } = createExchangeTestClient(stack);
  const host = await register(service, {
    types: [{ type: 'Note' }],
    subscription: { events: [`${service}:*`] },
  });
  const waitingIds: string[] = [];

  async function publish(): Promise<string> {
    const id = `${owner}-${randomUUID()}`;
    const isAccepted = async () => {
      const { status, text } = await host.call('POST /events', { id, type: 'Note' });
      return status < 300 || assert.fail(text);
    };
    await waitFor(`${service} to publish`, isAccepted, LONG_WAIT);
    return id;
  }

  async function listDeadLetters(): Promise<string[]> {
    const { items = [] } = await admin(`GET /services/${service}/dead-letters`);
    return items.map(({ event }: Delivery) => event.id);
  }

  async function createDeadLetter(): Promise<string> {
    const id = await publish();
    await using nats = await waitFor('the exchange', host.login, LONG_WAIT);
    const isDead = async () => {
      const inbox = await jetstream(nats).consumers.get(`INBOX_${service}`, service);
      (await inbox.next({ expires: 1000 }))?.nak(1);
      return (await listDeadLetters()).includes(id);
    };
    await waitFor('a dead letter', isDead, LONG_WAIT);
    return id;
  }

  /** Acknowledges and returns everything up to a new event, which comes last because delivery is in order. */
  async function drain(): Promise<string[]> {
    const lastId = await publish();
    const ids: string[] = [];
    const hasReachedEnd = async () => {
      const response = await host.call('POST /events/next', { limit: 100, wait_s: 1 });
      const items: Delivery[] = response.items ?? assert.fail(response.text);
      ids.push(...items.filter(({ event }) => !event.type.includes('.gap.')).map(({ event }) => event.id));
      await host.call('POST /events/ack', { receipts: items.map(({ receipt }) => receipt) });
      return ids.includes(lastId);
    };
    await waitFor(`the events of ${service}`, hasReachedEnd, LONG_WAIT);
    return ids.filter((id) => id !== lastId);
  }

  const deadId = await createDeadLetter();
  await drain();
  return {
    async leaveEventWaiting(): Promise<void> {
      waitingIds.push(await publish());
      const isInInbox = async () => (await admin(`GET /services/${service}/subscription`)).waiting > 0;
      await waitFor('the event to reach its inbox', isInInbox, LONG_WAIT);
    },
    async assertNothingForeign(): Promise<void> {
      assert.deepEqual(
        (await listDeadLetters()).filter((id) => !id.startsWith(owner)),
        [],
      );
    },
    async assertIntact({ mayRepeatEvents = false }): Promise<void> {
      const expected = waitingIds.splice(0);
      const ids = await drain();
      const withoutRepeats = [...new Set(ids)].filter((id) => expected.includes(id) || !id.startsWith(owner));
      assert.deepEqual(mayRepeatEvents ? withoutRepeats : ids, expected);
      assert.deepEqual(await listDeadLetters(), [deadId]);
    },
  };
}
