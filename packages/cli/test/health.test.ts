import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { runWithStub } from './stub-api.ts';

const runHealth = (problems: readonly object[], ...options: string[]) =>
  runWithStub(['health', ...options], {
    'GET /health': { body: { problems, services: [], readers: [], ends: [] } },
  });

test('health names the next step for a problem, and still exits with 0', async () => {
  const run = { event: 'pillar-changed', subject: '/pillars/p1' };
  const problem = { urgency: 'now', title: 'The hook 20-cmdb failed', detail: 'exit code 1', run };
  const { code, text, notes } = await runHealth([problem]);
  assert.equal(code, 0);
  assert.match(notes, /colonnade hooks history --event pillar-changed\n.*docs\/operate\/monitoring\.md/u);
  assert.doesNotMatch(text, /to do/u);
  assert.equal((await runHealth([problem], '--json')).notes, '');
  assert.equal((await runHealth([])).notes, '');
});

test('health says whether Salt gets pillars, without adding a row for scripts', async () => {
  const salt = { gets_pillars: 'no', cause: 'The store is corrupt', action: 'Restore it.' };
  const routes = { 'GET /health': { body: { salt, problems: [], services: [], readers: [], ends: [] } } };
  const { text, notes } = await runWithStub(['health'], routes);
  assert.match(notes, /Salt gets pillars: no\. The store is corrupt\. Restore it\./u);
  assert.match(text, /^problems +0/u);
  assert.deepEqual(JSON.parse((await runWithStub(['health', '--json'], routes)).text).salt, salt);
});

test('health lists the processes on each host, and says which hook-runner leads', async () => {
  const processes = [
    { service: 'hook-runner', host: 'a', role: 'leader' },
    { service: 'pillar-api', host: 'a' },
    { service: 'hook-runner', host: 'b', role: 'standby' },
  ];
  const body = { problems: [], services: [], readers: [], ends: [], processes };
  const { text } = await runWithStub(['health'], { 'GET /health': { body } });
  assert.match(text, /^host a +hook-runner \(leader\), pillar-api\nhost b +hook-runner \(standby\)$/mu);
});

test('piped health has every row alongside the summaries, and says which checks a problem makes unknown', async () => {
  const buildApiService = (started_at: string) => ({ name: 'pillar-api', version: '0.4.0', started_at });
  const body = {
    problems: [
      { urgency: 'now', title: 'The store is unreachable', detail: 'Start it.', unknown: ['token'] },
    ],
    services: [buildApiService('2026'), buildApiService('2027')],
    members: [null, null, 'does not answer'].map((fault) => ({ kind: 'Redis', fault })),
    readers: [0, 7].map((waiting) => ({ stream: 'AUDIT', name: `reader-${waiting}`, waiting })),
    ends: ['2028', '2029'].map((at) => ({ kind: 'certificate', name: `of ${at}`, at })),
  };
  const { text } = await runWithStub(['health'], { 'GET /health': { body } });
  assert.deepEqual(text.trim().replaceAll(/ {2,}/gu, ': ').split('\n'), [
    'problems: 1',
    'now: The store is unreachable. Start it. Until then, these checks are unknown: token.',
    'pillar-api: 0.4.0, 2 processes, the newest since 2027',
    'pillar-api: 0.4.0, since 2026',
    'pillar-api: 0.4.0, since 2027',
    'Redis: 2 of 3 members working',
    'AUDIT/reader-0: 0 waiting',
    'AUDIT/reader-7: 7 waiting',
    'certificates: 2, and the first expires 2028 (certificate of 2028)',
    'certificate of 2028: expires 2028',
    'certificate of 2029: expires 2029',
  ]);
});

test('health points to doctor when an ingress or a proxy answers for pillar-api, or nothing does', async () => {
  let body = '<html>503 Service Temporarily Unavailable</html>';
  let status = 503;
  await using proxy = createServer((_, response) => {
    const type = body.startsWith('<') ? 'text/html' : 'application/problem+json';
    response.writeHead(status, { 'content-type': type, connection: 'close' }).end(body);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const env = {
    COLONNADE_URL: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    COLONNADE_TOKEN: 'x',
  };
  const assertAdvice = async (expectedCode: number, advice: RegExp) => {
    const { code, stderr } = await runInProcess(['health'], { env, cwd: import.meta.dirname });
    assert.equal(code, expectedCode);
    assert.match(stderr, advice);
  };
  await assertAdvice(1, /status 503\n {2}to do: no pillar-api is ready.*MongoDB.*"colonnade doctor"/u);
  status = 502;
  await assertAdvice(1, /status 502\n {2}to do: a proxy could not reach pillar-api(?!.*MongoDB).*doctor/u);
  status = 504;
  await assertAdvice(
    1,
    /status 504\n {2}to do: a proxy gave up waiting for pillar-api(?!.*MongoDB).*doctor/u,
  );
  status = 503;
  body = JSON.stringify({ code: 'unavailable', detail: 'no pillar-api is ready', status: 503 });
  await assertAdvice(6, /to do: .*"colonnade doctor"/u);
  proxy.on('connection', (socket) => socket.destroy());
  await assertAdvice(6, /to do: check that it is running.*"colonnade doctor"/u);
});
