// Steady traffic on the hosts, and the promises that must hold for it whatever happens to them.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import https from 'node:https';
import { json } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { SimulatedHost } from './hosts.ts';
import { startSaltRequests } from './salt-requests.ts';
import type { Site } from './site.ts';

const EVENT_LOG = '/var/lib/colonnade/hook-runner/events';
const WRITE_TIMEOUT_MS = 15_000;
/** Traffic counts as steady once this many requests and writes in a row have succeeded. */
const STEADY_STREAK = 15;
const RECOVERY_WAIT = { limitMs: 90_000, everyMs: 500 };

/** The secret is the time at which it was written, so a later one is always greater. */
type Attempt = { askedMs: number; atMs: number; error?: string };

/** Gives the operator a hook that records its event. */
export const WRITE_EVENT_HOOK = `printf '#!/bin/sh\\necho $COLONNADE_EVENT_ID >>${EVENT_LOG}\\n' >hooks.d/pillar-changed/10-note`;

/** Installs three hosts with a standby hook-runner, a hook that records its event, and a secret for Salt. */
export async function installForTraffic(site: Site, overrides: object = {}): Promise<void> {
  await site.writeSiteConfig({ settings: {}, instances: { 'hook-runner': 2 }, ...overrides });
  await site.operator.run(`${WRITE_EVENT_HOOK}
colonnade deploy apply; . ./cli.env; colonnade deploy master salt-east
printf t0 | colonnade pillar create password --root --secret`);
  await site.waitForSaltPassword('t0');
}

/** Counts the hook's runs on a host. */
export const countHookRuns = async (host: SimulatedHost): Promise<number> =>
  (await readEventIds(host)).length;

const readEventIds = async (host: SimulatedHost): Promise<string[]> =>
  (await host.sh(`[ ! -e ${EVENT_LOG} ] || cat ${EVENT_LOG}`)).match(/\S+/gu) ?? [];

/**
 * Runs `work` while Salt requests a secret every second, and a client changes it as often through each of `proxies` in
 * turn. Asserts that Salt never got an older secret than the last acknowledged one, and that no hook ran twice.
 * @param work can wait until the traffic is steady again
 * @param options `expectsEveryEvent` also asserts that every acknowledged write has run its hook
 * @returns the number of Salt's requests that failed
 */
export async function runWithTraffic(
  site: Site,
  t: TestContext,
  work: (waitUntilSteady: () => Promise<void>) => Promise<void>,
  proxies: readonly SimulatedHost[] = site.hosts.all,
  options: { saltConfig?: object; expectsEveryEvent?: boolean } = {},
): Promise<number> {
  const salt = await startSaltRequests(site.operator, undefined, options.saltConfig);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(salt.stop);
  const writer = await startWrites(site, proxies);
  const listRequests = (): Attempt[] =>
    salt.results.map(({ password, errors, ...times }) =>
      password === null ? { ...times, error: String(errors) } : times,
    );
  let startMs = Date.now();
  const listFailures = (attempts: readonly Attempt[]) =>
    attempts.filter(({ atMs, error }) => atMs > startMs && error);
  const describeFailures = (label: string, attempts: readonly Attempt[]) =>
    listFailures(attempts).map(
      ({ atMs, error }) => `${label} at ${((atMs - startMs) / 1000).toFixed(1)} s: ${error}`,
    );
  async function waitUntilSteady(streak = STEADY_STREAK): Promise<void> {
    const sinceMs = Date.now();
    const isSteady = (attempts: readonly Attempt[]) =>
      attempts.length >= streak &&
      attempts.slice(-streak).every(({ askedMs, error }) => askedMs > sinceMs && !error);
    await waitFor('steady traffic', () => isSteady(listRequests()) && isSteady(writer.writes), RECOVERY_WAIT);
  }
  try {
    await waitUntilSteady(3);
    startMs = Date.now();
    await work(waitUntilSteady);
    await waitUntilSteady(5);
  } finally {
    await Promise.all([writer.stop(), salt.stop()]);
    const failedRequests = describeFailures('Salt', listRequests());
    const failedWrites = describeFailures('a write', writer.writes);
    t.diagnostic(`${failedRequests.length} of Salt's requests and ${failedWrites.length} writes failed`);
    for (const line of [...failedRequests, ...failedWrites]) t.diagnostic(line);
  }
  for (const { askedMs, password } of salt.results) {
    const last = writer.writes.findLast(({ atMs, error }) => atMs < askedMs && !error);
    if (password !== null && last) assert.ok(Number(password.slice(1)) >= last.askedMs, 'a stale pillar');
  }
  await writer.assertAllStored();
  const readAllEventIds = async () => (await Promise.all(site.hosts.all.map(readEventIds))).flat();
  async function hasEveryEvent(): Promise<boolean> {
    // An event's ID is INCARNATION.CLOCK.INDEX.
    const clocks = new Set((await readAllEventIds()).map((id) => Number(id.split('.').at(-2))));
    assert.deepEqual(
      writer.acknowledgedClocks.filter((clock) => !clocks.has(clock)),
      [],
    );
    return true;
  }
  if (options.expectsEveryEvent) await waitFor('the hook of every write', hasEveryEvent, RECOVERY_WAIT);
  const eventIds = await readAllEventIds();
  assert.ok(eventIds.length > 0);
  assert.equal(new Set(eventIds).size, eventIds.length, 'a hook ran twice');
  return listFailures(listRequests()).length;
}

async function startWrites({ operator }: Site, proxies: readonly SimulatedHost[]) {
  const read = (name: string) => readFile(operator.resolvePath(`secrets/${name}`), 'utf8');
  const [ca, token] = await Promise.all([read('ca.crt'), read('admin-token')]);
  const { pid } = JSON.parse(await operator.run('colonnade pillar get password --root --json'));
  const writes: Attempt[] = [];
  const acknowledgedClocks: number[] = [];
  let lostWrites = 0;

  async function send(method: string, path = '', extraHeaders: object = {}, body?: object) {
    const { address } = proxies[writes.length % proxies.length] as SimulatedHost;
    const headers = {
      authorization: `Bearer ${token.trim()}`,
      'content-type': 'application/json',
      ...extraHeaders,
    };
    const options = { method, ca, headers, agent: false, signal: AbortSignal.timeout(WRITE_TIMEOUT_MS) };
    const request = https.request(`https://${address}:8443/pillars/${pid}${path}`, options);
    // A reset after the headers also fails the body, but the request would throw it as an uncaught error.
    request.on('error', () => {});
    const [response] = await once(request.end(JSON.stringify(body)), 'response');
    const responseBody = (await json(response)) as { etag: string; clock: number; detail: string };
    if (response.statusCode !== 200)
      throw new Error(`${address} answered ${response.statusCode}: ${responseBody.detail}`);
    return responseBody;
  }

  async function readEtag(): Promise<string> {
    const { etag, clock } = await send('GET');
    if (clock < (acknowledgedClocks.at(-1) ?? 0)) lostWrites += 1;
    return etag;
  }

  async function write(): Promise<void> {
    const askedMs = Date.now();
    try {
      const condition = { 'if-match': await readEtag() };
      acknowledgedClocks.push((await send('POST', '/replace', condition, { value: `t${askedMs}` })).clock);
      writes.push({ askedMs, atMs: Date.now() });
    } catch (error) {
      writes.push({ askedMs, atMs: Date.now(), error: String(error) });
    }
  }

  let isStopped = false;
  const writeLoop = (async () => {
    while (!isStopped) await Promise.all([write(), sleep(1000)]);
  })();
  return {
    writes: writes as readonly Attempt[],
    acknowledgedClocks: acknowledgedClocks as readonly number[],
    async stop(): Promise<void> {
      isStopped = true;
      await writeLoop;
    },
    async assertAllStored(): Promise<void> {
      await readEtag();
      assert.equal(lostWrites, 0, 'a write was lost');
    },
  };
}
