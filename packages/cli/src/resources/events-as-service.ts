import { randomUUID } from 'node:crypto';
import { createTypedApiClient, type TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError, readTraceFromEnv } from '@colonnade/contracts';
import { attachRawJson, joinJsonMembers, parseValue, ValueError } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { readNetworkOptions } from '../host/network.ts';
import { readPrivateFile, resolveApiSettings } from '../host/profiles.ts';
import type { Session } from '../session.ts';
import { showResultWithWarnings } from '../terminal/results.ts';
import { preserveNumberDigits } from './event-lists.ts';

const KEY_OPTION = {
  'key-file': { value: 'FILE', required: true, help: 'the service’s key, from "service create --save"' },
} as const;
const WAIT_S = 30;

/** Commands that act as a service, for experiments and scripts. */
export const EVENTS_AS_SERVICE_COMMANDS = [
  defineCommand({
    path: 'events publish',
    summary: 'publish one event as a service',
    details: 'The event is assigned a new ID.',
    args: {
      type: { help: 'one of the service’s event types' },
      data: { help: 'event data as JSON', optional: true },
    },
    options: KEY_OPTION,
    examples: [[`events publish order.placed '{"total": 42}' --key-file shop/key`, 'an order']],
    async run(session, { args: { type, data = 'null' }, options }) {
      const event = { id: randomUUID(), type, data: parseData(data) };
      const json = joinJsonMembers([
        ['id', JSON.stringify(event.id)],
        ['type', JSON.stringify(type)],
        ['data', data],
      ]);
      const api = await signIn(session, options['key-file']);
      await showResultWithWarnings(
        session,
        await api.call('POST /events', { body: attachRawJson(event, json) as typeof event }),
      );
    },
  }),
  defineCommand({
    path: 'events receive',
    summary: "print the next event of a service's subscription as JSON, and acknowledge it",
    details: `Waits up to ${WAIT_S} seconds and fails if no event arrives.`,
    options: KEY_OPTION,
    examples: [['events receive --key-file shop/key', 'one event']],
    async run(session, { options }) {
      const api = await signIn(session, options['key-file']);
      const body = { limit: 1n, wait_s: BigInt(WAIT_S) };
      const [next] = preserveNumberDigits(await api.callWithJson('POST /events/next', { body })).items;
      if (next === undefined)
        throw new ColonnadeError('not_found', `no event arrived within ${WAIT_S} seconds`);
      await session.out.json(next.event);
      await api.call('POST /events/ack', { body: { receipts: [next.receipt] } });
    },
  }),
];

/** Returns an API client that is authenticated as the service. The profile supplies only the URL and the CA. */
async function signIn({ env, selection, signal }: Session, keyFile: string): Promise<TypedApiClient> {
  const key = readPrivateFile(keyFile, 'the key file')?.trim();
  if (!key) throw usageError(`--key-file: ${keyFile} does not exist, or is empty`);
  const { url, caFile } = resolveApiSettings(
    { ...env, COLONNADE_TOKEN_FILE: undefined, COLONNADE_TOKEN: key },
    selection,
  );
  const options = {
    ...readNetworkOptions(env, caFile),
    signal,
    timeoutMs: 2 * WAIT_S * 1000,
    trace: readTraceFromEnv(env),
  };
  const { token } = await createTypedApiClient(url, key, options).call('POST /identity/token');
  return createTypedApiClient(url, token, options);
}

function parseData(json: string) {
  try {
    return parseValue(json);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new ColonnadeError('value_invalid', `the data is not JSON: ${error.message}`);
  }
}
