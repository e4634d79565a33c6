import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts/time';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { createMetrics, type Logger } from '@colonnade/service-kit';
import { createTelemetry } from '../telemetry.ts';
import { updateTokenExpiryMetric } from './token-expiry.ts';

test('the metric lists long-lived tokens that expire soon, until they are deleted', async () => {
  const nowMs = Math.floor(Date.now() / 1000) * 1000;
  const buildToken = (id: string, from: number, to: number) =>
    ({ id, createdAtMs: nowMs + from * DAY_MS, expiresAtMs: nowMs + to * DAY_MS }) as ApiTokenRecord;
  const metrics = createMetrics('pillar-api');
  const telemetry = createTelemetry({} as Logger, metrics);
  const readExpiryMetrics = async (tokens: ApiTokenRecord[]) => {
    await updateTokenExpiryMetric({ listTokens: async () => tokens }, telemetry);
    const lines = (await metrics.render()).matchAll(
      /^colonnade_api_token_expiry_seconds\{token="(\w+)".* (\d+)$/gmu,
    );
    return Array.from(lines, ([, id, seconds]) => [id, Number(seconds) * 1000 - nowMs]);
  };
  const others = [buildToken('later', -90, 15), buildToken('brief', -1, 1), buildToken('ended', -90, -1)];
  assert.deepEqual(await readExpiryMetrics([buildToken('soon', -90, 13), ...others]), [
    ['soon', 13 * DAY_MS],
  ]);
  assert.deepEqual(await readExpiryMetrics(others), []);
});
