import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeRotation } from './judge-rotation.ts';

test('a Degraded IngressTLS is a problem, unless the only reason is an expiring certificate', () => {
  const judge = (status: 'True' | 'False', reason: string) => {
    const conditions = [{ type: 'Degraded', status, reason, message: 'confirm it', since: '' }];
    return judgeRotation({ name: 'common', conditions }).problem;
  };
  assert.deepEqual(judge('True', 'SourceUnconfirmed'), {
    urgency: 'now',
    title: 'The rotation of common needs attention: SourceUnconfirmed',
    detail: 'confirm it',
  });
  assert.equal(judge('True', 'ChainIncomplete')?.urgency, 'soon');
  assert.deepEqual([judge('False', 'AsExpected'), judge('True', 'ExpiresSoon')], [undefined, undefined]);
});
