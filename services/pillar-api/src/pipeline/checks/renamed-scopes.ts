import type { RoleScope } from '@colonnade/contracts';
import { formatShortList } from '@colonnade/contracts/short-list';
import { isSignIn, isTokenLive } from '../../auth/api-token.ts';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import type { ChangeCheck } from './check.ts';

const MAX_LISTED_HOLDERS = 5;

/** Scopes name collections by ID. A rename, whether or not it is declared, deletes one ID and creates another. */
export const renamedScopeCheck: ChangeCheck = {
  name: 'renamedScopes',
  finds: "a collection's rename that changes what the scope of a token or sign-in role means",
  reads: 'minions',
  async run({ store, listSignInRoles }, { records, actor }) {
    const collections = filterChangesByKind(records, 'collection');
    const deleted = collections.filter(({ after }) => after === undefined);
    const created = collections.filter(({ before }) => before === undefined);
    if (deleted.length === 0 || created.length === 0) return [];
    const tokens = (await store.listTokens()).filter(
      (token) => !isSignIn(token) && isTokenLive(token, Date.now()),
    );
    const scopes: readonly (RoleScope & { holder: string })[] = [
      ...tokens.flatMap(({ id, sub, scopedRoles }) =>
        scopedRoles.map((role) => ({ ...role, holder: `token ${id} (${sub})` })),
      ),
      ...listSignInRoles(),
    ];
    const canNameHolders = actor.request?.principal.access.estateWide.has('token:read') === true;
    return [...deleted, ...created].flatMap(({ id, after }) => {
      const holders = new Set(
        scopes.flatMap((scope) => (scope.collections?.includes(id) ? scope.holder : [])),
      );
      if (holders.size === 0) return [];
      const holderList = canNameHolders
        ? formatShortList([...holders], MAX_LISTED_HOLDERS)
        : 'a token or sign-in role';
      const result =
        after === undefined
          ? `loses its access there, and would apply to any later collection called ${id}`
          : 'gains access to this new collection, including any secrets that its role may read';
      const advice = canNameHolders
        ? 'Replace the tokens, and correct the sign-in roles'
        : 'Ask an admin to check "colonnade token list" and the sign-in roles';
      return { detail: `the scope of ${holderList} names the collection ${id}, so it ${result}. ${advice}` };
    });
  },
};
