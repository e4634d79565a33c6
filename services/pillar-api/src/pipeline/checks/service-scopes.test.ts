import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getRolePermissions, type ReadingKey, type Rights, SERVICES_MASTER } from '@colonnade/contracts';
import type { ChangeCheckDeps, CheckSubject } from './check.ts';
import { serviceScopeCheck } from './service-scopes.ts';

const SERVICES = ['cart', 'shop'];
const ADMIN: Rights = { estateWide: getRolePermissions(['admin']), scoped: [], teams: [] };
const OUTSIDER: Rights = { estateWide: new Set(), scoped: [], teams: [] };

/** Moves `leaf` out of the team that created a key for each of the services. */
async function moveLeaf(caller: { principal?: { access: Rights }; viewer?: Rights }) {
  const lookups: string[][] = [];
  const leaf = { id: 'leaf', parentId: 'web' };
  const toKey = (service: string): ReadingKey => ({
    sid: `${service}-key`,
    service,
    creator: 'token/web',
    rights: { everywhere: false, scopes: [], team_roles: [{ role: 'secret-reader', team: 'web' }] },
  });
  const deps = {
    teams: {
      web: { collections: ['web'], services: SERVICES, minions: [], uses: [], secret_refs: [] },
    },
    store: {
      listCollections: async () => [{ id: 'web' }, leaf],
      listMinions: async () => ({
        rows: SERVICES.map((id) => ({ master: SERVICES_MASTER, id, collections: ['leaf'] })),
      }),
      getService: async (id: string) => ({ id, enrolmentIds: [`${id}-key`] }),
    },
    kms: {
      async findReadingKeys(sids: string[]) {
        lookups.push(sids);
        return SERVICES.map(toKey).filter(({ sid }) => sids.includes(sid));
      },
    },
  };
  const records = [{ kind: 'collection', id: 'leaf', before: leaf, after: { id: 'leaf' } }];
  const findings = await serviceScopeCheck.run(
    deps as unknown as ChangeCheckDeps,
    { actor: {}, records, ...caller } as unknown as CheckSubject,
  );
  return { warnings: findings.map(({ detail }) => detail), lookups };
}

test('a move names the keys that stop, and looks them up together', async () => {
  const { warnings, lookups } = await moveLeaf({ principal: { access: ADMIN } });
  assert.match(warnings.join('\n'), /cart-key.*\n.*shop-key/u);
  assert.deepEqual(lookups, [['cart-key', 'shop-key']]);
});

test("a mover who can't read the services learns only that keys stop", async () => {
  const { warnings } = await moveLeaf({ principal: { access: OUTSIDER } });
  assert.equal(warnings.length, 1);
  assert.doesNotMatch(warnings.join(), /cart|shop|token\/web|\d/u);
});

test('a team that only views the move learns nothing', async () => {
  assert.deepEqual((await moveLeaf({ viewer: OUTSIDER })).warnings, []);
});
