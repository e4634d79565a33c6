import type { Scope } from '@colonnade/contracts';
import { isLive, isSignIn } from '../../auth/api-token.ts';
import { ofKind } from '../../estate/pipeline-types.ts';
import type { Check } from './check.ts';

const HOLDERS_NAMED = 5;

/** Scopes name collections by ID. A rename, whether or not it is declared, deletes one ID and creates another. */
export const renamedScopes: Check = {
  name: 'renamedScopes',
  finds: "a collection's rename that changes what the scope of a token or sign-in role means",
  reads: 'minions',
  async run({ store, listSignInRoles }, { records, actor }) {
    const collections = ofKind(records, 'collection');
    const gone = collections.filter(({ after }) => after === undefined);
    const fresh = collections.filter(({ before }) => before === undefined);
    if (gone.length === 0 || fresh.length === 0) return [];
    const tokens = (await store.listTokens()).filter((one) => !isSignIn(one) && isLive(one, Date.now()));
    const held: readonly (Scope & { holder: string })[] = [
      ...tokens.flatMap(({ id, sub, scopedRoles }) =>
        scopedRoles.map((role) => ({ ...role, holder: `token ${id} (${sub})` })),
      ),
      ...listSignInRoles(),
    ];
    const mayName = actor.request?.principal.access.whole.has('token:read') === true;
    return [...gone, ...fresh].flatMap(({ id, after }) => {
      const holders = new Set(held.flatMap((one) => (one.collections?.includes(id) ? one.holder : [])));
      if (holders.size === 0) return [];
      const who = mayName ? nameHolders([...holders]) : 'a token or sign-in role';
      const result =
        after === undefined
          ? `loses its access there, and would apply to any later collection called ${id}`
          : 'gains access to this new collection, including any secrets that its role may read';
      const advice = mayName
        ? 'Replace the tokens, and correct the sign-in roles'
        : 'Ask an admin to check "colonnade token list" and the sign-in roles';
      return { detail: `the scope of ${who} names the collection ${id}, so it ${result}. ${advice}` };
    });
  },
};

function nameHolders(holders: readonly string[]): string {
  const more = holders.length - HOLDERS_NAMED;
  return `${holders.slice(0, HOLDERS_NAMED).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
