import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { type SignInSettings, startCall } from '@colonnade/contracts';
import { findAuditedUsers } from '../audit/known-users.ts';
import { checkNamedUsers, listAbsentUsers } from './named-users.ts';

test('an approver who is signed out gets no warning if the audit log knows them', async () => {
  const settings = { people: { roles: [] } } as unknown as SignInSettings;
  const users = { approvers: ['lead', 'laed'], onCall: [] };
  const request = async (_endpoint: unknown, { user }: { user: string }) => ({
    items: user === 'lead' ? [{ user }] : [],
    unverified: 0,
  });
  const bus = { request } as unknown as Bus;
  const known = await findAuditedUsers(bus, listAbsentUsers(users, [], settings), startCall(60_000));
  const warnings = checkNamedUsers(users, [], settings, known);
  assert.equal(warnings.length, 1);
  assert.match(String(warnings), /nobody is signed in as laed/u);
});
