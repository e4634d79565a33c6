import { ColonnadeError, missingRecordErrorOptions, type zProtectionView } from '@colonnade/contracts';
import { type ProtectionDraft, type ProtectionRecord, requireAllFields } from '@colonnade/estate-store';
import type { z } from 'zod';
import { requireKnownGroups } from '../approvals/approver-groups.ts';
import { withConcernedTeams } from '../approvals/approver-roles.ts';
import { checkNamedUsers, listAbsentUsers } from '../approvals/named-users.ts';
import { buildProtectionNotes } from '../approvals/notes.ts';
import { findAuditedUsers } from '../audit/known-users.ts';
import { isTokenLive } from '../auth/api-token.ts';
import type { Principal } from '../auth/authenticate.ts';
import { buildEstateEvent } from '../estate/estate-events.ts';
import { createProtectionVisibility } from '../estate/protection-visibility.ts';
import { buildEtag, checkPutPreconditions } from '../http/etag.ts';
import { slicePage } from '../http/pagination.ts';
import { createRecordHandlers } from '../http/record-handlers.ts';
import { type DecodedOperationPart, implement, markIfFiltered, type Route } from '../http/route.ts';
import { isTeamViewer } from '../minions/merge-access.ts';
import type { RouteDeps } from './deps.ts';

/** Routes for protections, which require approval for any change that affects certain minions. */
export function protectionRoutes(deps: RouteDeps): readonly Route[] {
  const { estate } = deps;
  const protections = createRecordHandlers(estate, {
    noun: 'protection',
    find: ({ id }: { id: string }) => estate.store.getProtection(id),
    view: toProtectionView,
  });
  /** A role with a scope sees all protections. */
  const hasOnlyTeamRoles = ({ access }: Principal) => isTeamViewer(access) && access.scoped.length === 0;
  const filterVisible = async (principal: Principal, records: readonly ProtectionRecord[]) =>
    hasOnlyTeamRoles(principal)
      ? await (await createProtectionVisibility(estate.store, principal.access.teams)).filter(records)
      : records;
  return [
    implement('PUT /protections/:id', async ({ actor, params: { id }, body, conditions, call }) => {
      const before = await estate.store.getProtection(id);
      checkPutPreconditions(
        'protection',
        conditions,
        before && toProtectionView(before, await estate.incarnation()).etag,
      );
      const record = draftProtection(id, body);
      requireKnownGroups(record, deps.signInSettings);
      await requireApprovers(deps, record);
      const { clock } = await estate.submit({
        actor,
        door: 'settings',
        mutations: [{ kind: 'protection.put', expect: before?.tick ?? 'absent', record }],
        events: [buildProtectionChangedEvent(id, false)],
      });
      const saved = { ...record, createdTick: before?.createdTick ?? clock.tick, tick: clock.tick };
      const tokens = await estate.store.listTokens();
      const absent = listAbsentUsers(saved, tokens, deps.signInSettings);
      const known = await findAuditedUsers(deps.bus, absent, call);
      const users = await withConcernedTeams(estate.store, saved, deps.signInSettings);
      const warnings = checkNamedUsers(users, tokens, deps.signInSettings, known);
      const view = {
        ...toProtectionView(saved, clock.incarnation),
        notes: await buildProtectionNotes(deps, saved),
        ...(warnings.length > 0 && { warnings }),
      };
      return before === undefined
        ? { body: view, location: `/protections/${id}` }
        : { body: view, status: 200 };
    }),
    implement('GET /protections', async (input, reply) => {
      const { principal, query } = input;
      if (hasOnlyTeamRoles(principal)) markIfFiltered(reply, principal, 'estate:read');
      const visible = await filterVisible(principal, await estate.store.listProtections());
      return await protections.page(input, query, async (page) => slicePage(visible, page, ({ id }) => id));
    }),
    implement('GET /protections/:id', async (input) => {
      const [protection] = await filterVisible(input.principal, [await protections.find(input)]);
      if (protection === undefined)
        throw new ColonnadeError(
          'not_found',
          'there is no such protection',
          missingRecordErrorOptions('protection'),
        );
      return { body: toProtectionView(protection, await estate.incarnation()) };
    }),
    implement(
      'DELETE /protections/:id',
      protections.remove(async ({ id, tick: expect }) => ({
        door: 'settings',
        mutations: [{ kind: 'protection.delete', id, expect }],
        events: [buildProtectionChangedEvent(id, true)],
      })),
    ),
  ];
}

function buildProtectionChangedEvent(id: string, isDeleted: boolean) {
  return buildEstateEvent('protection.changed', `/protections/${id}`, { id, is_deleted: isDeleted });
}

/** @throws ColonnadeError `unprocessable` */
function draftProtection(
  id: string,
  body: DecodedOperationPart<'PUT /protections/:id', 'body'>,
): ProtectionDraft {
  const distinct = (names: readonly string[] = []) => [...new Set(names)];
  const { collection, approvals = 1, via } = body;
  const approvers = distinct(body.approvers);
  const approverGroups = distinct(body.approver_groups);
  if (approvers.length + approverGroups.length === 0)
    throw new ColonnadeError('unprocessable', 'approvers: name at least one approver', {
      field: 'approvers',
    });
  if (approvals > approvers.length && approverGroups.length === 0)
    throw new ColonnadeError('unprocessable', 'approvals: cannot exceed the number of approvers', {
      field: 'approvals',
    });
  return requireAllFields('protection.put', {
    id,
    ...(collection === null ? {} : { collection }),
    approvers,
    ...(approverGroups.length > 0 ? { approverGroups } : {}),
    approvals,
    ...(via ? { via } : {}),
    trusted: distinct(body.trusted),
    onCall: distinct(body.on_call),
    tokens: distinct(body.tokens),
  });
}

/**
 * Catches misspelled approvers, because nobody would be able to approve the correction.
 * @throws ColonnadeError `unprocessable`
 */
async function requireApprovers(
  { estate, signInSettings, oidc }: RouteDeps,
  { approvers, approverGroups, approvals }: ProtectionDraft,
) {
  const toError = (reason: string) =>
    new ColonnadeError('unprocessable', `approvers: ${reason}`, { field: 'approvers' });
  const people = signInSettings?.people;
  const nonEmailName =
    people?.name_claim === 'email' ? approvers.find((name) => !name.includes('@')) : undefined;
  if (nonEmailName !== undefined)
    throw toError(`people sign in with their email addresses, and ${nonEmailName} is not one`);
  // With an issuer, the names cannot be checked, because only the issuer knows its users.
  if (people !== undefined || oidc !== undefined) return;
  const liveTokens = (await estate.store.listTokens()).filter((token) => isTokenLive(token, Date.now()));
  const unknownApprovers = approvers.filter((name) => !liveTokens.some(({ sub }) => sub === name));
  const members = liveTokens.filter(({ teamRoles }) =>
    teamRoles?.some(({ team }) => approverGroups?.includes(team)),
  );
  const knownNames = new Set([...approvers, ...members.map(({ sub }) => sub)]).difference(
    new Set(unknownApprovers),
  );
  if (knownNames.size >= approvals) return;
  if (unknownApprovers.length === 0)
    throw toError(
      `there would be too few approvers; first create more tokens with a role in the team ${approverGroups?.join(' or ')}`,
    );
  throw toError(
    `there would be too few approvers, because no token is named ${unknownApprovers.join(' or ')}; create their tokens first`,
  );
}

function toProtectionView(
  protection: ProtectionRecord,
  incarnation: string,
): z.output<typeof zProtectionView> {
  const { id, collection = null, approvals, via = null, tick } = protection;
  return {
    id,
    collection,
    approvers: [...protection.approvers],
    ...(protection.approverGroups && { approver_groups: [...protection.approverGroups] }),
    approvals,
    via,
    trusted: [...protection.trusted],
    on_call: [...protection.onCall],
    tokens: [...protection.tokens],
    clock: tick,
    etag: buildEtag(`protection:${id}`, incarnation, tick),
  };
}
