import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeMembers, listMembers } from './judge-members.ts';

const viewOf = (roles: readonly (string | undefined)[], ...down: number[]) => ({
  host: 'a',
  members: roles.map((role, index) => ({
    kind: 'MongoDB',
    address: `db-${index}`,
    fault: down.includes(index) ? 'does not answer' : null,
    ...(role && { role }),
  })),
});

const urgencyOf = (...views: ReturnType<typeof viewOf>[]) => judgeMembers(views)[0]?.problem?.urgency;

test('an arbiter does not count as working, even if an earlier release reports it too', () => {
  const roles = [undefined, undefined, 'arbiter'];
  assert.equal(urgencyOf(viewOf(roles, 1)), 'now');
  assert.equal(urgencyOf(viewOf(roles, 2)), 'soon');
  const earlier = viewOf([undefined, undefined, undefined], 1);
  assert.equal(urgencyOf(earlier, viewOf(roles, 1)), 'now');
  assert.deepEqual(listMembers([viewOf(roles, 1)]), earlier.members, 'released clients accept no new field');
});

test('one router is enough', () => {
  assert.equal(urgencyOf(viewOf(['router', 'router'], 0)), 'soon');
  assert.equal(urgencyOf(viewOf(['router', 'router'], 0, 1)), 'now');
});
