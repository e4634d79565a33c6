import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts';
import type { StreamInfo } from '@nats-io/jetstream';
import { checkMastersHaveRedisUsers, checkStreamReplicasAndUsage, checkTokens } from '../src/doctor.ts';
import { withSlowResponseNote } from '../src/doctor-finding.ts';
import { checkMastersKnowAllHosts } from '../src/doctor-masters.ts';
import { fetchHealthAsDoctorWarnings } from '../src/health-problems.ts';
import { evaluateSwapExposure } from '../src/hosts/checks.ts';
import { evaluateConnectivity } from '../src/hosts/connectivity.ts';
import type { Installation } from '../src/installation.ts';
import { evaluateUnencryptedBridgeUse } from '../src/plain-masters.ts';
import { describeReadinessFailures } from '../src/servers/http.ts';
import { requireSupportedNatsVersion } from '../src/servers/nats.ts';
import { checkTokenLifetimes } from '../src/token-lifetimes.ts';

test('reports a late answer as slow, and a timeout as possibly slow', () => {
  const buildTimedFinding = (ok: boolean, ms: number) =>
    withSlowResponseNote({ check: 'redis', ok, detail: 'said' }, ms, 15_000);
  assert.deepEqual(buildTimedFinding(true, 4000), {
    check: 'redis',
    ok: true,
    detail: 'said, but responding slowly (4 s)',
  });
  assert.deepEqual(
    [buildTimedFinding(true, 100).detail, buildTimedFinding(false, 100).detail],
    ['said', 'said'],
  );
  assert.match(buildTimedFinding(false, 15_000).detail, /^no answer within 15 s.*--timeout/u);
});

test('gives only the reasons of a service that is not ready', () => {
  const checks = [
    { name: 'nats', ok: true },
    { name: 'fitness', ok: false, reason: 'the clock is wrong' },
  ];
  assert.equal(
    describeReadinessFailures(JSON.stringify({ ok: false, checks })),
    'fitness: the clock is wrong',
  );
  assert.equal(
    describeReadinessFailures('{"detail":"a backup is running"}\n'),
    '{"detail":"a backup is running"}',
  );
});

test('advises only "deploy master" for a master without a Redis user', () => {
  const site = { config: {} } as Installation;
  const masters = ['east', 'west'].map((id) => ({ id, token_ids: [] }));
  assert.throws(() => checkMastersHaveRedisUsers(site, masters, ['master-east']), {
    message: 'no Redis user for west: run "colonnade deploy master ID"',
  });
});

test("fails above 80 % of a stream that refuses messages when full, with health's advice", () => {
  const site = { hosts: ['a'], config: {} } as unknown as Installation;
  const check = (name: string, bytes: number) =>
    checkStreamReplicasAndUsage(site, { config: { name, max_bytes: 100 }, state: { bytes } } as StreamInfo);
  assert.equal(check('AUDIT', 80), '1 of 1 copy, 80 % full');
  assert.throws(() => check('AUDIT', 81), /81 % full\. When it is full, changes and merges are refused/u);
  for (const name of ['EVENTS_EXTERNAL', 'EVENTS_DEAD']) assert.match(check(name, 99), /99 % full$/u);
});

test('warns about swap, unless it is in memory', () => {
  const zram = 'Filename Type Size Used Priority\n/dev/zram0 partition 8388604 0 100';
  assert.deepEqual(evaluateSwapExposure(zram), { ok: true, detail: 'none on disk that containers can use' });
  const { ok, warning, detail } = evaluateSwapExposure(
    `${zram}\n/dev/sda2 partition 1024 0 -2\n/swapfile file 1024 0 -3`,
  );
  assert.deepEqual([ok, warning], [true, true]);
  assert.match(detail, /secrets to \/dev\/sda2, \/swapfile: /u);
});

test('a cluster needs nats-server 2.15.3, and a single server does not', () => {
  for (const version of ['2.15.3', '2.15.10', '2.16.0', '3.0.0'])
    assert.equal(requireSupportedNatsVersion(version, true), version);
  for (const version of ['2.9.25', '2.12.1', '2.15.2', '2.15.3-RC.1'])
    assert.throws(() => requireSupportedNatsVersion(version, true), /install 2\.15\.3 or later/u, version);
  assert.equal(requireSupportedNatsVersion('2.11.0', false), '2.11.0');
});

test('warns about a master that sent any merger a plain request within the last day', () => {
  const line = (master: string, day: number) =>
    `colonnade_merger_last_plain_request_timestamp_seconds{master="${master}",service="pillar-merger"} ${day * 86_400}\n`;
  const metrics = line('west', 9.5) + line('east', 8) + line('west', 1);
  const [finding, ...others] = evaluateUnencryptedBridgeUse(metrics, 10 * 86_400_000);
  assert.deepEqual([finding?.ok, finding?.warning, others], [true, true, []]);
  assert.match(String(finding?.detail), /^west sends plain requests, the last at 1970-01-10T12:00/u);
  assert.equal(evaluateUnencryptedBridgeUse(metrics, 11 * 86_400_000)[0]?.warning, undefined);
});

test("warns while any merger answers on Salt.Box's channel", () => {
  const channel = (value: number) => `colonnade_merger_salt_box_enabled{service="pillar-merger"} ${value}\n`;
  const [finding, ...others] = evaluateUnencryptedBridgeUse(channel(0) + channel(1), 0);
  assert.deepEqual([finding?.warning, others], [true, []]);
  assert.match(String(finding?.detail), /Salt\.Box's channel/u);
  assert.equal(evaluateUnencryptedBridgeUse(channel(0), 0)[0]?.warning, undefined);
});

test('valid tokens that outlive the cap are listed, except the bootstrap token', () => {
  const expiries = {
    'bootstrap-admin': null,
    endless: null,
    long: '2026-06-01',
    capped: '2026-04-01',
    over: '2026-01-05',
  };
  const tokens = Object.entries(expiries).map(([sub, expires_at], index) => ({
    id: String(index),
    sub,
    expires_at,
    created_at: sub === 'over' ? '2025-01-01' : '2026-01-01',
  }));
  const { ok, warning, detail } = checkTokenLifetimes(tokens, 90, Date.parse('2026-02-01'));
  assert.deepEqual([ok, warning], [true, true]);
  assert.match(detail, /: endless \(1\), long \(2\)$/u);
});

test("health's problems are warnings, and so is the lack of a report", async () => {
  const problems = [{ urgency: 'now', title: 'It broke', detail: 'Fix it.', unknown: ['token'] }];
  await using api = createServer((_, response) =>
    response.end(JSON.stringify({ problems, warnings: ['It is slow.'] })),
  );
  await once(api.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
  const warning = { check: 'health', ok: true, warning: true };
  assert.deepEqual(
    await fetchHealthAsDoctorWarnings(url, Promise.resolve({ apiToken: 'any' } as Installation)),
    [
      { ...warning, detail: 'now: It broke. Fix it. Until then, these checks are unknown: token.' },
      { ...warning, detail: 'It is slow.' },
    ],
  );
  assert.deepEqual(await fetchHealthAsDoctorWarnings(url, Promise.reject(new Error('no sign-in'))), [
    { ...warning, detail: 'unknown, because pillar-api gave no report: no sign-in' },
  ]);
});

test('names the hosts that cannot reach each other, and does not blame a path for a stopped proxy', () => {
  const evaluate = (a: string, b: string, c: string) =>
    evaluateConnectivity(new Map(Object.entries({ a, b, c }).map(([host, reached]) => [host, [...reached]])));
  assert.equal(evaluate('abc', 'abc', 'abc').detail, 'every host reaches the others');
  assert.match(evaluate('ac', 'bc', 'abc').detail, /^a and b cannot reach each other: see /u);
  assert.match(evaluate('abc', 'abc', 'bc').detail, /^c cannot reach a: /u);
  assert.equal(evaluate('abc', 'abc', 'bc').ok, false);
  assert.deepEqual(evaluate('ab', 'ab', 'ab'), {
    check: 'paths between hosts',
    ok: true,
    warning: true,
    detail: 'not checked for c, where the proxy is down',
  });
});

test('fails for a silent master, and names one without the engine that knows only some of the hosts', async () => {
  const problems = [{ check: 'master_reports', urgency: 'now', title: 'It is silent', detail: 'Look.' }];
  await using api = createServer(({ url = '' }, response) =>
    response.end(JSON.stringify({ problems, ...(url.endsWith('/reporting') && { hosts: [{}] }) })),
  );
  await once(api.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
  const options: Record<string, string> = {
    early: 'colonnade:\n  host: a\n  port: 6379\n',
    reporting: 'colonnade:\n  host: a\n  port: 6379\n',
    late: 'colonnade:\n  sentinel:\n    hosts:\n      - a:26379\n      - "b:26379"\n      - c:26379\n',
  };
  const site = {
    hosts: ['a', 'b', 'c'],
    isCluster: true,
    config: {},
    ports: { sentinel: 26379 },
    apiToken: 'x',
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    secrets: { has: () => true, get: () => '', find: (name: string) => options[name.split('/')[1] ?? ''] },
  } as unknown as Installation;
  assert.equal((await fetchHealthAsDoctorWarnings(url, Promise.resolve(site)))[0]?.ok, false);
  const masters = [...Object.keys(options), 'elsewhere'].map((id) => ({ id }));
  const findings = await checkMastersKnowAllHosts(site, url, masters);
  assert.deepEqual(
    findings.map(({ check }) => check),
    ['master early'],
  );
});

test("goes by the server's expiry for a master's token, because the upgrade may have extended it", async () => {
  const inDays = (days: number) => Date.now() + days * DAY_MS;
  await using api = createServer(({ url = '' }, response) => {
    const expires_at = new Date(inDays(url.endsWith('/extended') ? 3000 : 10));
    response.end(JSON.stringify({ credentials: [{ id: 't', expires_at }] }));
  });
  await once(api.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
  const claims = Buffer.from(JSON.stringify({ jti: 't', exp: inDays(10) / 1000 })).toString('base64url');
  const site = {
    config: {},
    apiToken: 'x',
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    secrets: { has: () => true, get: () => `header.${claims}.signature` },
  } as unknown as Installation;
  const masters = ['extended', 'chosen'].map((id) => ({ id, token_ids: ['t'] }));
  await assert.rejects(checkTokens(site, url, masters, []), { message: /30 days: master chosen$/u });
});
