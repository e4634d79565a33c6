import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Inspector } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import { tempDir } from '@colonnade/test-support/temp';
import type { Session } from '../session.ts';
import type { ServiceProbeResult } from './service-probe.ts';
import { findHealthProblems } from './status.ts';

test('without pillar-api, each problem is listed once, a slow hook is a warning, and a slow service is not missing', async () => {
  const flows = [
    { name: 'refreshes', about: '', drops: { count: 2, cause: 'expired' } },
    { name: 'hook', about: '10-slow', waiting_ms: 70_000 },
  ];
  const survey = {
    services: [],
    vitals: [{ service: 'hook-runner', host: 'a', unanswered: [], flows }],
    streams: [],
    consumers: [],
    notes: { placement: [], minimums: {} },
  };
  const inspector = { survey: async () => survey } as unknown as Inspector;
  const probe = Promise.resolve({ services: [{ name: 'hook-runner' }] } as ServiceProbeResult);
  await using home = await tempDir('status');
  const notes: string[] = [];
  const out = { note: (text: string) => notes.push(text) };
  const session = { env: { XDG_CONFIG_HOME: home.path }, selection: {}, out } as unknown as Session;
  const problems = await findHealthProblems(session, inspector, { requiredServices: [], probe }, 1000);
  const titles = problems.map(({ title }) => title);
  assert.equal(problems.filter(({ check }) => check === 'dropping').length, 1);
  assert.match(String(notes), /^warning: Events held up by the hook 10-slow/u);
  assert.ok(titles.includes('pillar-api does not answer'));
  assert.ok(!titles.includes('hook-runner does not answer'));
});

test('a failed survey is reported with its cause', async () => {
  const survey = () => Promise.reject(new ColonnadeError('bus_unavailable', 'NATS has no leader'));
  await using home = await tempDir('status');
  const session = { env: { XDG_CONFIG_HOME: home.path }, selection: {} } as unknown as Session;
  const probes = { requiredServices: [], probe: Promise.resolve({} as ServiceProbeResult) };
  const [problem] = await findHealthProblems(session, { survey } as unknown as Inspector, probes, 1000);
  assert.match(String(problem?.detail), /NATS has no leader/u);
});
