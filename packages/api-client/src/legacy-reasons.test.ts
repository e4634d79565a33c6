import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inferReasonFromMessage } from './legacy-reasons.ts';

test('infers reasons from the error messages of releases before 0.4.0', () => {
  const broken = 'this would break references: a. Nothing was written. Mend these first';
  const cases: [string, string | undefined, object?][] = [
    ['this change is held by the protections a, b.c. Propose it', 'held', { protections: ['a', 'b.c'] }],
    [`${broken}, or write anyway with --force (?force=true)`, 'breaks_references', { summary: broken }],
    [
      'Not written. To write anyway, add --force (?force=true)',
      'breaks_certificates',
      { summary: 'Not written' },
    ],
    ['change fewer. --force skips the check of references', 'check_timed_out', { summary: 'change fewer' }],
    [
      'the collection has members: GET /minions?collection=web names them',
      'in_use',
      { kind: 'collection', obstacle: 'members', summary: 'the collection has members' },
    ],
    [
      'this needs the permission pillar:write here (roles: editor)',
      'needs_right',
      { permission: 'pillar:write', place: 'target' },
    ],
    ['parent_id: no such parent collection', 'missing', { kind: 'collection' }],
    ['there is no pillar --force', undefined],
  ];
  for (const [message, reason, details] of cases)
    assert.deepEqual(inferReasonFromMessage(message), reason && { reason, details }, message);
});
