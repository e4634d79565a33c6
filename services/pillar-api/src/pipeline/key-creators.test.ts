import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createBranchLookup, getRolePermissions, type ReadingKey, startCall } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import type { ServiceScopeChange } from './checks/service-scopes.ts';
import { type KeyCreatorDeps, requireCurrentKeyCreators } from './key-creators.ts';

const ADMIN = { estateWide: getRolePermissions(['admin']), scoped: [], teams: [] };
const KEY: ReadingKey = {
  sid: 'key',
  service: 'shop',
  creator: 'ann',
  rights: { everywhere: false, scopes: [], team_roles: [{ role: 'secret-reader', team: 'web' }] },
};

const placeDbUnder = (parentId: string | undefined) => ({
  collections: ['web', 'db'],
  getBranch: createBranchLookup(
    new Map([
      ['web', undefined],
      ['db', parentId],
    ]),
  ),
});

/** Moves `db` into the team of the key's creator. The service already has both collections, so it gains none. */
function moveDb(tokens: readonly Partial<ApiTokenRecord>[], mover = 'bob'): Promise<void> {
  const deps = {
    teams: { web: { collections: ['web'], services: ['shop'], minions: [], uses: [], secret_refs: [] } },
    store: {
      getService: async () => ({ enrolmentIds: [KEY.sid] }),
      listTokens: async () =>
        tokens.map((token) => ({ sub: 'ann', roles: ['admin'], scopedRoles: [], ...token })),
    },
    kms: { findReadingKeys: async () => [KEY] },
  };
  const change: ServiceScopeChange = {
    service: 'shop',
    before: placeDbUnder(undefined),
    after: placeDbUnder('web'),
    gained: [],
    isNew: false,
  };
  const giver = { sub: mover, access: ADMIN } as unknown as Principal;
  return requireCurrentKeyCreators(deps as unknown as KeyCreatorDeps, giver, [change], () => startCall(1000));
}

test("a move that brings a collection under a key's roles needs the creator's current rights", async () => {
  await assert.rejects(moveDb([]), { code: 'conflict' });
  await moveDb([{}]);
  await moveDb([], 'ann');
});

test("only the creator's own valid credentials count, if they may reveal the scopes", async () => {
  const tokens = [
    { expiresAtMs: 1 },
    { parentId: 'deleted' },
    { sub: 'bob' },
    { roles: ['editor' as const] },
  ];
  for (const token of tokens) await assert.rejects(moveDb([token]), { code: 'conflict' });
});
