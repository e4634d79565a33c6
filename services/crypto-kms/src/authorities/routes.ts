import { createRoute, type Route } from '@colonnade/bus';
import { kmsCreateAuthority, kmsListAuthorities, kmsRotateAuthority } from '@colonnade/contracts';
import { runAuditedChange } from '../audit-trail.ts';
import type { GrantGuard } from '../grants.ts';
import type { Authorities } from './authorities.ts';

/** Changing a CA requires an admin's grant, so that a compromised pillar-api can't add to the CA's allowed names. */
export function authorityRoutes(authorities: Authorities, guard: GrantGuard): Route[] {
  return [
    createRoute(kmsListAuthorities, async () => ({ authorities: await authorities.list() })),
    createRoute(kmsCreateAuthority, (message, call) => {
      const objectRef = { resource: 'authorities', name: message.name };
      return guard({ endpoint: kmsCreateAuthority, message, call, objectRef }, runAuditedChange, () =>
        authorities.create(message),
      );
    }),
    createRoute(kmsRotateAuthority, (message, call) => {
      const objectRef = { resource: 'authorities', name: message.name, subresource: 'rotate' };
      return guard({ endpoint: kmsRotateAuthority, message, call, objectRef }, runAuditedChange, () =>
        authorities.rotate(message.name, message.step),
      );
    }),
  ];
}
