import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCall } from '@colonnade/contracts';
import { createPillar, openTestEstate } from '../../test/narrow-estate.ts';
import type { Principal } from '../auth/authenticate.ts';
import { createReferenceCache } from '../effects/reference-cache.ts';
import {
  type AuthorityRotationDeps,
  findScopesUsingAuthority,
  requireRotatable,
  rotateAuthority,
} from './rotate-authority.ts';

test('rotating a CA searches the estate only if a recipe or the health check names it', async (t) => {
  await using estate = await openTestEstate();
  const references = createReferenceCache(estate.store);
  await references();
  const listOutlines = t.mock.method(estate.store, 'listOutlines');
  const requestFullPass = t.mock.fn();
  const authorities = ['used', 'idle', 'reported'].map((name) => ({ name, step: 0 }));
  const deps = {
    estate,
    references,
    kms: { listAuthorities: async () => authorities, rotateAuthority: async () => authorities[0] },
    generator: { requestFullPass, getLastPass: () => ({ authorities: [{ name: 'reported' }] }) },
    config: { requestBudgetMs: 60_000 },
  } as unknown as AuthorityRotationDeps;
  const rotate = async (name: string) => {
    for (const { mock } of [listOutlines, requestFullPass]) mock.resetCalls();
    const call = startCall(60_000);
    const step = await requireRotatable(deps, name, call);
    const scopes = await findScopesUsingAuthority(deps, name);
    await rotateAuthority(deps, {} as Principal, { name, step }, call);
    return { scopes, searches: listOutlines.mock.callCount(), passes: requestFullPass.mock.callCount() };
  };
  // Another process writes the recipe after this one has read the references.
  const recipe = { type: 'certificate', ca: 'used', names: ['a.example'], state: { id: '0123456789abcdef' } };
  await estate.write([createPillar('base', 'tls', { web: { '!generate': recipe } })]);
  assert.deepEqual(await rotate('idle'), { scopes: [], searches: 0, passes: 0 });
  assert.deepEqual(await rotate('reported'), { scopes: [], searches: 0, passes: 1 });
  assert.deepEqual(await rotate('used'), { scopes: ['base'], searches: 2, passes: 1 });
});
