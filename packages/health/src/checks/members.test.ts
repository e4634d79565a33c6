import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkFailingDatabaseMembers, listDatabaseMembers } from './members.ts';

const buildView = (roles: readonly (string | undefined)[], ...down: number[]) => ({
  host: 'a',
  members: roles.map((role, index) => ({
    kind: 'MongoDB',
    address: `db-${index}`,
    fault: down.includes(index) ? 'does not answer' : null,
    ...(role && { role }),
  })),
});

const getUrgency = (...views: ReturnType<typeof buildView>[]) =>
  checkFailingDatabaseMembers(views)[0]?.problem?.urgency;

test('an arbiter does not count as working, even if an earlier release reports it too', () => {
  const roles = [undefined, undefined, 'arbiter'];
  assert.equal(getUrgency(buildView(roles, 1)), 'now');
  assert.equal(getUrgency(buildView(roles, 2)), 'soon');
  const earlier = buildView([undefined, undefined, undefined], 1);
  assert.equal(getUrgency(earlier, buildView(roles, 1)), 'now');
  assert.deepEqual(
    listDatabaseMembers([buildView(roles, 1)]),
    earlier.members,
    'released clients accept no new field',
  );
});

test('one router is enough', () => {
  assert.equal(getUrgency(buildView(['router', 'router'], 0)), 'soon');
  assert.equal(getUrgency(buildView(['router', 'router'], 0, 1)), 'now');
});
