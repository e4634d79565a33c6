// Checks the rights of team roles. This service knows who owns a minion or a service, because that depends on names alone.
// It knows neither the collection tree nor a task's targets, so pillar-api does the exact check for those.
import {
  type DecryptContext,
  type GrantAction,
  listTeamGrantsWith,
  may,
  type Permission,
  type Place,
  type Rights,
  resolveTeamRoles,
  type TeamRole,
  type Teams,
} from '@colonnade/contracts';
import { isCanonical } from './context.ts';

/** The location of a secret to reveal. Without a name, it means every secret of that target type. */
export type RevealTarget = Pick<DecryptContext, 'tgt_type'> & Partial<DecryptContext>;

/** Marks a request that any team with services may make. It is never a service's ID. */
export const ANY_SERVICE = '*';

export type TeamRights = {
  /** @param service the service that the action is about, if any */
  allowsAction(act: GrantAction, service: string | undefined): boolean;
  canReveal(target: RevealTarget): boolean;
};

export function resolveTeamRights(teams: Teams, teamRoles: readonly TeamRole[] = []): TeamRights {
  const rights: Rights = { estateWide: new Set(), scoped: [], teams: resolveTeamRoles(teams, teamRoles) };
  const mayOn = (permission: Permission, place: Place) => may(rights, permission, place, (id) => [id]);
  const readers = listTeamGrantsWith(rights, 'secret:reveal');
  return {
    allowsAction(act, service) {
      switch (act) {
        case 'reveal':
        case 'reseal':
          return readers.length > 0;
        case 'enrolment.make':
          return service !== undefined && mayOn('service:write', { service });
        case 'master.revoke':
          if (service === ANY_SERVICE)
            return listTeamGrantsWith(rights, 'service:write').some(({ services }) => services.length > 0);
          return service !== undefined && mayOn('service:write', { service });
        case 'sign-in.trade':
          return teamRoles.length > 0;
        default:
          return false;
      }
    },
    canReveal({ tgt_type, tgt_id = '', pillarenv = '', name = '' }) {
      switch (tgt_type) {
        case 'collection':
          return readers.some(({ collections }) => collections.length > 0);
        case 'task':
          // Without an ID, the request is for a task's identity, which teams don't get.
          return (
            tgt_id !== '' &&
            readers.some(({ collections, minions }) => collections.length + minions.length > 0)
          );
        case 'minion':
          // The parts of an AAD are joined with ":", so any other form could spell another minion's.
          return (
            isCanonical({ tgt_type, tgt_id, pillarenv, name }) &&
            mayOn('secret:reveal', { tgtType: tgt_type, tgtId: tgt_id, pillarenv, name })
          );
        default:
          return false;
      }
    },
  };
}
