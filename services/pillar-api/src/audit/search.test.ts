import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { auditSearch, ColonnadeError, parseAuditCursor, startCall } from '@colonnade/contracts';
import { searchAudit } from './search.ts';

test("a search that switches logs continues by position, not by the other log's offset", async () => {
  const requests: unknown[] = [];
  const request = async (endpoint: unknown, { after }: { after: string }) => {
    const { place, position } = parseAuditCursor(after);
    requests.push([place, position]);
    if (endpoint === auditSearch) throw new ColonnadeError('unavailable', 'nobody answers');
    return { items: [], unverified: 0 };
  };
  const bus = { request: request as Bus['request'] };
  await searchAudit(bus, { limit: 1, after: 'file.200~5.1.0~first' }, startCall(60_000));
  assert.deepEqual(requests, [
    ['file.200', '5.1.0'],
    [undefined, '5.1.0'],
  ]);
});
