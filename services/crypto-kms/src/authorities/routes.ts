import { type Route, route } from '@colonnade/bus';
import { kmsCreateAuthority, kmsListAuthorities, kmsRotateAuthority } from '@colonnade/contracts';
import { auditedChange } from '../audit-trail.ts';
import type { GrantGuard } from '../grants.ts';
import type { Authorities } from './authorities.ts';

/** Changing a CA requires an admin's grant, so that a compromised pillar-api can't add to the CA's allowed names. */
export function authorityRoutes(authorities: Authorities, guard: GrantGuard): Route[] {
  return [
    route(kmsListAuthorities, async () => ({ authorities: await authorities.list() })),
    route(kmsCreateAuthority, (message, call) => {
      const objectRef = { resource: 'authorities', name: message.name };
      return guard({ endpoint: kmsCreateAuthority, message, call, objectRef }, auditedChange, () =>
        authorities.create(message),
      );
    }),
    route(kmsRotateAuthority, (message, call) => {
      const objectRef = { resource: 'authorities', name: message.name, subresource: 'rotate' };
      return guard({ endpoint: kmsRotateAuthority, message, call, objectRef }, auditedChange, () =>
        authorities.rotate(message.name, message.step),
      );
    }),
  ];
}
