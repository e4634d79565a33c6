import assert from 'node:assert/strict';
import { test } from 'node:test';
import { usageError } from './errors.ts';
import { isTeamMember } from './team-member.ts';

test("a caller without a token is not a member, so that a refusal of a service's key is still printed", async () => {
  const api = () => {
    throw usageError('there is no token');
  };
  assert.equal(await isTeamMember({ api }), false);
});
