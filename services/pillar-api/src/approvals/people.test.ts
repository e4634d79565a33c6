import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiTokenRecord, ProtectionRecord } from '@colonnade/estate-store';
import { fc } from '@colonnade/test-support/property';
import type { Principal } from '../auth/authenticate.ts';
import { buildCreatorChain, getTokenHolder } from '../auth/person.ts';
import { isApprover } from './people.ts';
import { canApprove } from './plan.ts';

const ADMINS = ['ann', 'bob', 'cy'];
const NAMES = [...ADMINS, 'spare'];
const PROD: ProtectionRecord = {
  id: 'prod',
  approvers: NAMES,
  approvals: 1,
  trusted: [],
  onCall: [],
  tokens: [],
  createdTick: 10,
  tick: 10,
};

/** A token, and the admin who really holds it, whatever its name says. */
type HeldToken = ApiTokenRecord & { admin: string };

test('no chain of new tokens lets an admin approve their own proposal, or approve as someone else', async () => {
  const creation = fc.record({ maker: fc.nat(), sub: fc.constantFrom(...NAMES) });
  await fc.assert(
    fc.property(fc.array(creation, { minLength: 6, maxLength: 12 }), async (creations) => {
      const tokens = ADMINS.map((sub) => ({ id: sub, sub, tick: 1, admin: sub }) as HeldToken);
      const store = {
        getToken: async (id: string) => tokens.find((token) => token.id === id),
        listProtections: async () => [PROD],
      };
      for (const [index, { maker, sub }] of creations.entries()) {
        const { id: tokenId, admin } = tokens[maker % tokens.length] as HeldToken;
        const makers = await buildCreatorChain(store, { tokenId } as Principal);
        tokens.push({ id: `new-${index}`, sub, tick: PROD.tick + 1 + index, makers, admin } as HeldToken);
      }
      for (const approver of tokens) {
        if (isApprover(PROD, getTokenHolder(approver))) assert.equal(approver.sub, approver.admin);
        for (const author of tokens.filter(({ admin }) => admin === approver.admin))
          assert.equal(canApprove(PROD, [getTokenHolder(author)], getTokenHolder(approver)), false);
      }
      const [ann, bob] = tokens as [HeldToken, HeldToken];
      assert.ok(canApprove(PROD, [getTokenHolder(ann)], getTokenHolder(bob)));
    }),
  );
});
