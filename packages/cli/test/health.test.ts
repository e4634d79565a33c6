import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runWithStub } from './stub-api.ts';

const health = (problems: readonly object[], ...options: string[]) =>
  runWithStub(['health', ...options], {
    'GET /health': { body: { problems, services: [], readers: [], ends: [] } },
  });

test('health names the next step for a problem, and still exits with 0', async () => {
  const run = { event: 'pillar-changed', subject: '/pillars/p1' };
  const problem = { urgency: 'now', title: 'The hook 20-cmdb failed', detail: 'exit code 1', run };
  const { code, text, notes } = await health([problem]);
  assert.equal(code, 0);
  assert.match(notes, /colonnade hooks history --event pillar-changed\n.*docs\/operate\/monitoring\.md/u);
  assert.doesNotMatch(text, /to do/u);
  assert.equal((await health([problem], '--json')).notes, '');
  assert.equal((await health([])).notes, '');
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
