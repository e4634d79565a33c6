import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runWithStub } from './stub-api.ts';

test("a pipe gets a webhook's secret without a label", async () => {
  const { text } = await runWithStub(['subscription', 'secret', 'cmdb'], {
    'POST /services/cmdb/webhook-secret': { body: { secret: 'whsec_AP8=' } },
  });
  assert.equal(text, 'whsec_AP8=\n');
});

test("a subscriber's dead letters show their attempts and their reason", async () => {
  const letter = { number: 3, event: { id: 'o-7' }, attempts: 8, reason: 'HTTP 400' };
  const { text } = await runWithStub(['events', 'dead', '--subscriber', 'cmdb'], {
    'GET /services/cmdb/dead-letters?limit=500': { body: { items: [letter], next_cursor: null } },
  });
  assert.match(text, /ATTEMPTS +REASON\n.*o-7 +8 +HTTP 400\n/u);
});
