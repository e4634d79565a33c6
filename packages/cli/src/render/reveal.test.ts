import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError, ENC_MARKER } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { revealPillar } from './reveal.ts';

const value: Value = { [ENC_MARKER]: null };
const pillar = { pid: 'p', name: 'word', pillarenv: 'base', value, tick: 7 } as PillarRecord;

const counts = { reveals: 0, waits: 0 };

function reveal(...responses: (ColonnadeError | { value: string; clock: bigint })[]) {
  const call = async () => {
    const response = responses.shift();
    if (response instanceof ColonnadeError) throw response;
    return response;
  };
  return revealPillar({ call } as unknown as TypedApiClient, pillar, {
    signal: new AbortController().signal,
    onReveal: () => counts.reveals++,
    onWait: () => counts.waits++,
    retryMs: 0,
  });
}

test('a reveal waits out the rate limit for a limited time, but no other error', async () => {
  const response = { value: 'opened', clock: 7n };
  assert.equal(await reveal(new ColonnadeError('rate_limited', 'slow down'), response), 'opened');
  assert.deepEqual(counts, { reveals: 1, waits: 1 });
  const refusals = Array.from({ length: 121 }, () => new ColonnadeError('rate_limited', 'slow down'));
  await assert.rejects(reveal(...refusals, response), { code: 'rate_limited' });
  await assert.rejects(reveal(new ColonnadeError('forbidden', 'no'), response), { code: 'forbidden' });
});

test('a secret that changed after the estate was read stops the run', () =>
  assert.rejects(reveal({ value: 'newer', clock: 8n }), /word in base changed/u));
