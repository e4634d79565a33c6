import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CallContext, remainingMs, startCall } from '@colonnade/contracts';
import type { Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';
import { tokenRoutes } from './tokens.ts';

test("a sign-in ends in crypto-kms even if its proposals used up the request's time", async () => {
  const id = '0123456789abcdef';
  const signIn = { id, sub: 'bob', parentId: 'parent', roles: ['editor'], createdAtMs: 0 };
  const store = { getToken: async () => signIn, listProposals: async () => ({ rows: [] }) };
  const budgetsMs: number[] = [];
  const deps = {
    estate: { store, async write() {} },
    kms: {
      deleteReader: async (_by: unknown, _id: string, call: CallContext) => budgetsMs.push(remainingMs(call)),
    },
    config: { requestBudgetMs: 60_000 },
  } as unknown as RouteDeps;
  const route = tokenRoutes(deps).find(({ operation }) => operation.name === 'DELETE /tokens/:id');
  const request = { params: { id }, query: {}, headers: {} };
  const reply: object = new Proxy({}, { get: (_, name) => (name === 'then' ? undefined : () => reply) });
  const args = [request, reply, { sub: 'ann', tokenId: 'admin', roles: ['admin'] }, startCall(0)];
  await route?.run(...(args as Parameters<Route['run']>));
  assert.deepEqual(
    budgetsMs.map((ms) => ms > 0),
    [true],
  );
});
