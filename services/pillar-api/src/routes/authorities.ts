import { type CertificateAuthority, ColonnadeError, isServiceMember, toIsoTime } from '@colonnade/contracts';
import {
  findScopesUsingAuthority,
  requestPassForAuthority,
  requireRotatable,
  rotateAuthority,
} from '../generated-values/rotate-authority.ts';
import { encodeCursor, parsePageOptions, slicePage } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';

/** Routes for the certificate authorities in crypto-kms. Their keys never reach pillar-api. */
export function authorityRoutes(deps: RouteDeps): readonly Route[] {
  const { estate, kms } = deps;
  return [
    implement('POST /authorities', async ({ principal, body: { name, hosts = [], names = [] }, call }) => {
      if (hosts.length + names.length === 0)
        throw new ColonnadeError(
          'unprocessable',
          'hosts: specify hosts or names, otherwise the CA cannot sign anything',
          {
            field: 'hosts',
          },
        );
      await requireMasters(deps, hosts);
      const created = await kms.createAuthority(principal, { name, hosts, names }, call);
      await requestPassForAuthority(deps, name);
      return { body: toAuthorityView(created) };
    }),
    implement('GET /authorities', async ({ query, call }) => {
      const { rows, next } = slicePage(
        await kms.listAuthorities(call),
        parsePageOptions(query),
        ({ name }) => name,
      );
      return { body: { items: rows.map(toAuthorityView), next_cursor: encodeCursor(next) } };
    }),
    implement('POST /authorities/:name/rotate', async ({ principal, actor, params: { name }, call }) => {
      const step = await requireRotatable(deps, name, call);
      // Skip the write if nothing is protected, so that a change in crypto-kms does not advance the estate's clock.
      if (actor.way !== 'write' || (await estate.store.listProtections()).length > 0) {
        const scopes = await findScopesUsingAuthority(deps, name);
        const mutations = [{ kind: 'authority.rotate', id: name, step, scopes }] as const;
        await estate.submit({ door: 'rotation', actor, mutations });
      }
      return { body: toAuthorityView(await rotateAuthority(deps, principal, { name, step }, call)) };
    }),
  ];
}

/** A CA can't be changed or deleted, so a mistyped master would leave it useless. */
async function requireMasters({ estate }: RouteDeps, hosts: readonly string[]): Promise<void> {
  for (const [index, host] of hosts.entries()) {
    const [master = ''] = host.split('/');
    if (master.includes('*') || isServiceMember({ master })) continue;
    if ((await estate.store.getMaster(master)) !== undefined) continue;
    throw new ColonnadeError(
      'unknown_master',
      `hosts: the master of entry ${index + 1} does not exist; correct its name, or create the master first`,
      { field: 'hosts' },
    );
  }
}

function toAuthorityView({ name, hosts, names, state, bundle, expires_at_ms }: CertificateAuthority) {
  return { name, hosts, names, state, expires_at: toIsoTime(expires_at_ms), bundle };
}
