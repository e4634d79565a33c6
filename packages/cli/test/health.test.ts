import assert from 'node:assert/strict';
import { test } from 'node:test';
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
