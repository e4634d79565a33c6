// Requests from a real Salt on a site's outside machine.
import assert from 'node:assert/strict';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type SaltRequestResult, startSaltRequests } from '../salt-requests.ts';
import { ROLLOUT_WAIT } from './rollout.ts';
import { type KubeSite, PASSWORD } from './site.ts';

/** Salt counts as steady once this many requests in a row have succeeded. */
const STEADY_STREAK = 5;

/** `outageSeconds` is the longest time from a request that failed to the next good answer. */
type OutageStats = { requested: number; failed: number; outageSeconds: number };

const startSalt = (site: KubeSite, master?: string) =>
  startSaltRequests(site, master, { module_dirs: [path.join(site.release, 'infra/salt/colonnade_salt')] });

/** Asks for the pillar `password`. */
export async function requestPasswordInSalt(site: KubeSite, master?: string): Promise<SaltRequestResult> {
  const salt = await startSalt(site, master);
  await salt.stop();
  return salt.results.at(-1) ?? assert.fail('Salt gave no answer');
}

/** Runs `work` while Salt requests the secret every second. Salt must be steady before and after it. */
export async function runWithSaltTraffic(
  site: KubeSite,
  t: Pick<TestContext, 'diagnostic'>,
  work: () => Promise<unknown>,
): Promise<OutageStats> {
  const { results, stop } = await startSalt(site);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(stop);
  await waitUntilSteady(results);
  const first = results.length;
  try {
    await work();
    await waitUntilSteady(results);
    await stop();
  } finally {
    for (const line of summarize(results.slice(first))) t.diagnostic(line);
  }
  return computeOutageStats(results.slice(first));
}

async function waitUntilSteady(results: readonly SaltRequestResult[]): Promise<void> {
  const first = results.length;
  function isSteady(): boolean {
    const latest = results.slice(first).slice(-STEADY_STREAK);
    for (const { password, errors } of latest) assert.ok(password, String(errors));
    return latest.length === STEADY_STREAK;
  }
  await waitFor('steady answers for Salt', isSteady, { limitMs: 180_000 });
}

function computeOutageStats(results: readonly SaltRequestResult[]): OutageStats {
  const failures = results.filter(({ password }) => password === null);
  const outagesMs = failures.map(({ askedMs, atMs }) => {
    const recovery = results.find((result) => result.askedMs > askedMs && result.password !== null);
    return (recovery?.atMs ?? atMs) - askedMs;
  });
  return {
    requested: results.length,
    failed: failures.length,
    outageSeconds: Math.ceil(Math.max(0, ...outagesMs) / 1000),
  };
}

function summarize(results: readonly SaltRequestResult[]): string[] {
  const { requested, failed, outageSeconds } = computeOutageStats(results);
  return [
    `${failed} of Salt's ${requested} requests failed, and the longest outage was ${outageSeconds} s`,
    ...results
      .filter(({ password }) => password === null)
      .map(({ askedMs, errors }) => `${new Date(askedMs).toISOString()} ${errors}`),
  ];
}

export const waitForPillar = (site: KubeSite) =>
  waitFor('a pillar', async () => (await requestPasswordInSalt(site)).password === PASSWORD, ROLLOUT_WAIT);
