import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParsedEvent } from './parse-message.ts';
import { isRoutineEvent } from './summarize.ts';

function isRoutine(code: number, subresource?: string): boolean {
  const event = {
    stage: 'ResponseComplete',
    requestURI: '/sign-in',
    verb: 'create',
    objectRef: { resource: 'sign-in', subresource },
    responseStatus: { code },
  };
  return isRoutineEvent(event as unknown as ParsedEvent);
}

test("a device's request for a code and its polls are routine, but a sign-in or a refusal is not", () => {
  assert.deepEqual([isRoutine(200, 'device'), isRoutine(202)], [true, true]);
  assert.deepEqual([isRoutine(201), isRoutine(403), isRoutine(409, 'device')], [false, false, false]);
});
