import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { tempDir } from '@colonnade/test-support/temp';
import { createTelemetry } from '../telemetry.ts';
import { acceptHook } from './assigned-hook.ts';
import type { RunnerMessage } from './messages.ts';

const dir = await tempDir('assigned');
after(() => dir[Symbol.asyncDispose]());
const hook = {
  name: '10',
  file: `${dir.path}/10`,
  declared: { faults: [] },
  fault: undefined,
  unsafe: undefined,
};
writeFileSync(hook.file, '#!/bin/sh\necho "$COLONNADE_EVENT_ID $HOME"\n', { mode: 0o755 });
const logger = createLogger({ service: 'hook-runner', level: 'silent', destination: { write() {} } });
const deps = {
  config: { allowedEnv: [], graceMs: 100, outputBytes: 1000 },
  telemetry: createTelemetry(logger, createMetrics('hook-runner')),
  env: { HOME: '/own' },
};
const job = 'j';
const START: RunnerMessage = { kind: 'start', job, variables: { COLONNADE_EVENT_ID: '7', HOME: '/sent' } };

/** Returns the standby's answers to these messages, and to one more question after the hook has ended. */
async function collectReplies(...messages: RunnerMessage[]): Promise<string[]> {
  const replies: RunnerMessage[] = [];
  const assigned = acceptHook(deps, { job, run: 'r', hook }, (reply) => replies.push(reply));
  for (const message of messages) assigned.receive(message);
  await assigned.finish();
  for (const kind of ['ask', 'release'] as const) assigned.receive({ kind, job });
  return replies.map((reply) => (reply.kind === 'ended' ? reply.end.stdout : reply.kind));
}

test("a hook starts once, gets only the event's variables, and repeats its result on request", async () => {
  assert.deepEqual(await collectReplies(START, START), ['reserved', 'running', '7 /own\n', '7 /own\n']);
});

test('a hook whose start was lost is declined, and never starts afterward', async () => {
  assert.deepEqual(await collectReplies({ kind: 'ask', job }, START), [
    'reserved',
    'declined',
    'declined',
    'declined',
  ]);
});
