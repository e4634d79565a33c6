import { ColonnadeError, type zProtectionView } from '@colonnade/contracts';
import { type ProtectionDraft, type ProtectionRecord, wholeRecord } from '@colonnade/estate-store';
import type { z } from 'zod';
import { notesOnProtection } from '../approvals/notes.ts';
import { isLive } from '../auth/api-token.ts';
import { estateEvent } from '../estate/estate-events.ts';
import { checkPut, etagOf } from '../http/etag.ts';
import { cutPage } from '../http/pages.ts';
import { recordsOf } from '../http/records.ts';
import { type Decoded, implement, type Route } from '../http/route.ts';
import type { Parts } from './parts.ts';

/** Routes for protections, which require approval for any change that affects certain minions. */
export function protectionRoutes(parts: Parts): readonly Route[] {
  const { estate } = parts;
  const protections = recordsOf(estate, {
    what: 'protection',
    find: ({ id }: { id: string }) => estate.store.getProtection(id),
    view: viewProtection,
  });
  return [
    implement('PUT /protections/:id', async ({ actor, params: { id }, body, conditions }) => {
      const before = await estate.store.getProtection(id);
      checkPut('protection', conditions, before && viewProtection(before, await estate.incarnation()).etag);
      const record = draftOf(id, body);
      await requireApprovers(parts, record);
      const { clock } = await estate.submit({
        actor,
        door: 'settings',
        mutations: [{ kind: 'protection.put', expect: before?.tick ?? 'absent', record }],
        events: [changedEvent(id, false)],
      });
      const written = { ...record, createdTick: before?.createdTick ?? clock.tick, tick: clock.tick };
      const view = {
        ...viewProtection(written, clock.incarnation),
        notes: await notesOnProtection(parts, written),
      };
      return before === undefined
        ? { body: view, location: `/protections/${id}` }
        : { body: view, status: 200 };
    }),
    implement(
      'GET /protections',
      protections.list(async (page) => cutPage(await estate.store.listProtections(), page, ({ id }) => id)),
    ),
    implement('GET /protections/:id', protections.get),
    implement(
      'DELETE /protections/:id',
      protections.remove(async ({ id, tick: expect }) => ({
        door: 'settings',
        mutations: [{ kind: 'protection.delete', id, expect }],
        events: [changedEvent(id, true)],
      })),
    ),
  ];
}

function changedEvent(id: string, isDeleted: boolean) {
  return estateEvent('protection.changed', `/protections/${id}`, { id, is_deleted: isDeleted });
}

/** @throws ColonnadeError `unprocessable` */
function draftOf(id: string, body: Decoded<'PUT /protections/:id', 'body'>): ProtectionDraft {
  const distinct = (names: readonly string[] = []) => [...new Set(names)];
  const { collection, approvals = 1, via } = body;
  const approvers = distinct(body.approvers);
  if (approvals > approvers.length)
    throw new ColonnadeError('unprocessable', 'approvals: cannot exceed the number of approvers', {
      field: 'approvals',
    });
  return wholeRecord('protection.put', {
    id,
    ...(collection === null ? {} : { collection }),
    approvers,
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
  { estate, signInSettings, oidc }: Parts,
  { approvers, approvals }: ProtectionDraft,
) {
  const refuse = (why: string) =>
    new ColonnadeError('unprocessable', `approvers: ${why}`, { field: 'approvers' });
  const people = signInSettings?.people;
  const noAddress =
    people?.name_claim === 'email' ? approvers.find((name) => !name.includes('@')) : undefined;
  if (noAddress !== undefined)
    throw refuse(`people sign in with their email addresses, and ${noAddress} is not one`);
  // With an issuer, the names cannot be checked, because only the issuer knows its users.
  if (people !== undefined || oidc !== undefined) return;
  const live = (await estate.store.listTokens()).filter((token) => isLive(token, Date.now()));
  const unknown = approvers.filter((name) => !live.some(({ sub }) => sub === name));
  if (approvers.length - unknown.length < approvals)
    throw refuse(
      `there would be too few approvers, because no token is named ${unknown.join(' or ')}; create their tokens first`,
    );
}

function viewProtection(protection: ProtectionRecord, incarnation: string): z.output<typeof zProtectionView> {
  const { id, collection = null, approvals, via = null, tick } = protection;
  return {
    id,
    collection,
    approvers: [...protection.approvers],
    approvals,
    via,
    trusted: [...protection.trusted],
    on_call: [...protection.onCall],
    tokens: [...protection.tokens],
    clock: tick,
    etag: etagOf(`protection:${id}`, incarnation, tick),
  };
}
