import { type BusRoute, createBusRoute } from '@colonnade/bus';
import { kmsCreateAuthority, kmsListAuthorities, kmsRotateAuthority } from '@colonnade/contracts';
import { runAuditedChange } from '../audit-trail.ts';
import type { GrantGuard } from '../grants.ts';
import type { AuthorityManager } from './authority-manager.ts';

/** Changing a CA requires an admin's grant, so that a compromised pillar-api can't add to the CA's allowed names. */
export function authorityRoutes(authorities: AuthorityManager, guard: GrantGuard): BusRoute[] {
  return [
    createBusRoute(kmsListAuthorities, async () => ({ authorities: await authorities.list() })),
    createBusRoute(kmsCreateAuthority, (message, call) => {
      const objectRef = { resource: 'authorities', name: message.name };
      return guard({ endpoint: kmsCreateAuthority, message, call, objectRef }, runAuditedChange, () =>
        authorities.create(message),
      );
    }),
    createBusRoute(kmsRotateAuthority, (message, call) => {
      const objectRef = { resource: 'authorities', name: message.name, subresource: 'rotate' };
      return guard({ endpoint: kmsRotateAuthority, message, call, objectRef }, runAuditedChange, () =>
        authorities.rotate(message.name, message.step),
      );
    }),
  ];
}
