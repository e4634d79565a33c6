import { randomUUID } from 'node:crypto';
import {
  ColonnadeError,
  hasOutline,
  MERGE_OPTIONS_PILLAR,
  minionTarget,
  type PillarCreate,
  type PillarView,
  PROPOSAL_ANNOTATION,
  parseEnv,
  REVEALED_CLOCK_ANNOTATION,
  REVEALED_FIELDS_ANNOTATION,
  readOutline,
  rootTarget,
} from '@colonnade/contracts';
import type { Clock, Mutation, PillarAddress, PillarRecord } from '@colonnade/estate-store';
import { assertValidOutline } from '@colonnade/merge';
import {
  fromPlain,
  getValueType,
  isMapping,
  orderedEntries,
  toOrderedObject,
  type Value,
} from '@colonnade/value';
import { GENERATED_PILLAR_PREFIX, valueToOutline } from '@colonnade/value/outline';
import { readProposedPillar } from '../approvals/proposed-secrets.ts';
import { findSecretSources } from '../approvals/restored-secrets.ts';
import type { Principal } from '../auth/authenticate.ts';
import { createPastTargetLocator } from '../auth/past-targets.ts';
import {
  authorizeScopesOrTeams,
  requirePermission,
  requirePermissionOn,
  requireSaltControlNamePermission,
  requireTeamPermissionOn,
} from '../auth/rights.ts';
import { locateTask } from '../auth/task-places.ts';
import { annotateAudit, recordAuditSummary } from '../estate/audit-annotations.ts';
import type { Estate } from '../estate/estate.ts';
import { createFieldError } from '../estate/field-error.ts';
import { requireListedEnv, resolveTarget } from '../estate/target.ts';
import { toDisplayContent } from '../estate/view-fields.ts';
import { findMinionSlots, findOrphanedValues } from '../generated-values/find-slots.ts';
import { isMinionGeneratedPillar } from '../generated-values/slots.ts';
import { toCreatePreconditionError } from '../http/etag.ts';
import { type ChangeDraft, createRecordHandlers } from '../http/record-handlers.ts';
import { type HandlerInput, implement, type Route, startEarly } from '../http/route.ts';
import { assertSecretsStaySecret } from '../pipeline/checks/secrecy.ts';
import { toLookupSecretContent } from '../secrets/lookup-secret.ts';
import { annotateSecretEdit } from '../secrets/outlines/audit-edit.ts';
import { findSecretFieldType, revealField } from '../secrets/outlines/reveal.ts';
import { prepareOutline } from '../secrets/outlines/write.ts';
import { checkPlainValue } from '../secrets/pillar-value.ts';
import { decryptStoredValue, sealForStore } from '../secrets/seal.ts';
import { fetchSecretTypes } from '../secrets/secret-types.ts';
import { unsealValue } from '../secrets/unseal.ts';
import type { RouteDeps } from './deps.ts';
import { toPillarView } from './views.ts';

/** Routes to create, read, update and delete a pillar, compatible with Salt.Box. */
export function pillarRoutes({ estate, kms, idempotency }: RouteDeps): readonly Route[] {
  const pillars = createPillarHandlers(estate);
  const writes = [
    implement('POST /pillars', async (input) => {
      const { principal, body, conditions } = input;
      checkCreatedBy(body, principal);
      assertNameNotReserved(body.name);
      let createdView: PillarView | undefined;
      const { replayed, view } = await idempotency.once(
        input,
        'POST /pillars',
        async (buildReplayRow) => {
          const record = await draftPillar({ estate, kms }, input);
          const replayData = fromPlain({ pid: record.pid });
          const mutations = [{ kind: 'pillar.create', record } as const];
          const result = await estate
            .submit({
              door: 'pillar',
              actor: input.actor,
              mutations,
              idempotency: buildReplayRow(replayData),
            })
            .catch(async (error) => {
              throw toCreatePreconditionError(
                await withExistingPillarPath(estate, record, error),
                conditions,
              );
            });
          if (!result.replayed) createdView = toNewPillarView(record, principal.sub, result);
          return { result, replayData };
        },
        async (replayData, tick) => ({
          view: createdView ?? (await readCreatedView(estate, principal, replayData, tick)),
        }),
      );
      return { body: view, location: `/pillars/${view.pid}`, replayed };
    }),
    implement(
      'PUT /pillars/:pid',
      pillars.change(async (pillar, { body: { value } }) => {
        rejectIfOutline(pillar);
        if (pillar.isSecret) throw secretImmutableError(pillar);
        checkPlainValue(value);
        return withValue(pillar, value, false);
      }),
    ),
    implement(
      'PUT /pillars/:pid/outline',
      pillars.change(async (pillar, input) => {
        assertValidOutline(input.body.outline);
        const content = toLookupSecretContent(pillar.name, pillar, input.body) ?? input.body;
        assertSecretsStaySecret(pillar, content.outline);
        const { value, isSecret, purgesHistory, fields } = await prepareOutline(
          kms,
          input,
          pillar,
          pillar,
          content,
        );
        input.actor.submittedSecrets?.add(pillar, { fields });
        annotateSecretEdit(pillar, { value, isSecret }, purgesHistory);
        // The history is purged only for a caller who marked the secrets, and so could be warned.
        return withValue(pillar, value, isSecret, purgesHistory && content.outline === input.body.outline);
      }),
    ),
  ];
  return [
    ...writes.map(startEarly),
    implement('GET /pillars/:pid', pillars.get),
    implement(
      'DELETE /pillars/:pid',
      createPillarHandlers(estate, { takesGenerated: true }).remove(async (pillar, { principal, query }) => {
        await requireDeletable(estate, principal, pillar);
        const unmerging = query.unmerge === 'true' ? await buildUnmerging(estate, principal, pillar) : [];
        return {
          door: 'pillar',
          mutations: [{ kind: 'pillar.delete', pid: pillar.pid, expectTick: pillar.tick }, ...unmerging],
          known: [pillar],
        };
      }),
    ),
  ];
}

/** Returns the mutation, if one is needed, that removes a pillar's name from the merge options of its scope. */
async function buildUnmerging(
  { store }: Estate,
  principal: Principal,
  pillar: PillarRecord,
): Promise<Mutation[]> {
  const { tgtType, tgtId, pillarenv, name } = pillar;
  await requirePermissionOn(principal, 'pillar:write', { ...pillar, name: MERGE_OPTIONS_PILLAR });
  const options = await store.findPillar(tgtType, tgtId, MERGE_OPTIONS_PILLAR, pillarenv);
  if (options === undefined || options.pid === pillar.pid) return [];
  if (!isMapping(options.value) || !Object.hasOwn(options.value, name)) return [];
  const entries = orderedEntries(options.value).filter(([key]) => key !== name);
  const version = { pid: options.pid, expectTick: options.tick };
  return entries.length === 0
    ? [{ kind: 'pillar.delete', ...version }]
    : [{ kind: 'pillar.update', ...version, value: toOrderedObject(entries), isSecret: false }];
}

/** Shared lookup, permission checks and response format for the routes that act on one pillar. */
export function createPillarHandlers(estate: Estate, { takesGenerated = false } = {}) {
  return createRecordHandlers(estate, {
    noun: 'pillar',
    find: ({ pid }: { pid: string }) => estate.store.getPillar(pid),
    view: toPillarView,
    target: (pillar) => pillar,
    checkChange(principal, pillar) {
      requireSaltControlNamePermission(principal, pillar.name);
      if (!takesGenerated) rejectIfGenerated(pillar);
    },
    large: { getCursor: ({ pid }) => pid, getSizedValue: toDisplayContent, locate: locateTask },
  });
}

/** Returns the pillar with a new value, encrypted or plain, and the change that writes it. */
function withValue(
  pillar: PillarRecord,
  value: Value,
  isSecret: boolean,
  purgesHistory = false,
): ChangeDraft & { record: PillarRecord } {
  const { pid, tick: expectTick } = pillar;
  const record = { ...pillar, value, isSecret };
  return {
    record,
    door: 'pillar',
    mutations: [{ kind: 'pillar.update', pid, expectTick, value, isSecret, purgesHistory }],
    known: [pillar],
  };
}

async function draftPillar(
  { estate, kms }: Pick<RouteDeps, 'estate' | 'kms'>,
  input: HandlerInput<unknown, unknown, PillarCreate>,
) {
  const { body } = input;
  const target = await resolveWritableTarget(estate, input.principal, body);
  const context = { ...target, name: body.name };
  await requirePermissionOn(input.principal, 'pillar:write', context);
  await requireListedEnv(estate.store, body.env);
  const content = toLookupSecretContent(body.name, undefined, body) ?? readContent(body);
  if ('outline' in content) {
    const { value, isSecret, fields } = await prepareOutline(kms, input, context, undefined, content);
    input.actor.submittedSecrets?.add(context, { fields });
    return { pid: randomUUID(), ...context, value, isSecret };
  }
  const isSecret = body.is_secret ?? false;
  if (!isSecret) checkPlainValue(content.value);
  const value = isSecret ? await sealForStore(kms, input, context, content.value) : content.value;
  return { pid: randomUUID(), ...context, value, isSecret };
}

/** Like `resolveTarget`, but doesn't tell a team whether another team's minion or an environment exists. */
export async function resolveWritableTarget(
  { store }: Estate,
  principal: Principal,
  request: Parameters<typeof resolveTarget>[1],
) {
  const { tgt_type, master, minion_id: id = request.tgt_id } = request;
  if (tgt_type === 'root') await requireTeamPermissionOn(principal, 'pillar:write', rootTarget);
  if (tgt_type === 'minion' && id !== undefined && master !== undefined)
    await requireTeamPermissionOn(principal, 'pillar:write', minionTarget(id, master));
  return await resolveTarget(store, request, principal.sub);
}

/** A hidden value is stored as an outline. @throws ColonnadeError `unprocessable` */
function readContent(
  body: PillarCreate,
): { value: Value } | { outline: Value; hidden?: boolean | undefined } {
  const { value, outline, hidden, is_secret: isSecret } = body;
  if (outline !== undefined && value !== undefined)
    throw createFieldError('outline', 'send either value or outline');
  if (isSecret && (outline !== undefined || hidden))
    throw createFieldError(
      'is_secret',
      'cannot be combined with outline or hidden; mark the secret fields with "!secret"',
    );
  if (outline !== undefined) return { outline, hidden };
  if (value === undefined) throw createFieldError('value', 'is missing');
  return hidden ? { outline: valueToOutline(value), hidden } : { value };
}

/**
 * Adds the existing pillar's path to an `already_exists` error, because the list of pillars omits those in collections.
 */
export async function withExistingPillarPath(
  estate: Estate,
  address: PillarAddress,
  error: unknown,
): Promise<unknown> {
  if (!(error instanceof ColonnadeError) || error.code !== 'already_exists') return error;
  const { tgtType, tgtId, name, pillarenv } = address;
  const existing = await estate.store.findPillar(tgtType, tgtId, name, pillarenv);
  if (existing === undefined) return error;
  return new ColonnadeError('already_exists', `${error.message}: /pillars/${existing.pid}`, { cause: error });
}

/** Builds the view of a pillar that was just created, without reading it back. */
function toNewPillarView(
  record: Awaited<ReturnType<typeof draftPillar>>,
  author: string,
  { clock, atMs }: { clock: Clock; atMs: number },
): PillarView {
  const metadata = {
    createdBy: author,
    updatedBy: author,
    createdAtMs: atMs,
    updatedAtMs: atMs,
    tick: clock.tick,
  };
  return toPillarView({ ...record, ...metadata }, clock.incarnation);
}

/**
 * Reads from the history, so that a replayed request gets the pillar as it was created, even if it has changed since.
 */
async function readCreatedView(estate: Estate, principal: Principal, replayData: Value, tick: number) {
  const { pid } = replayData as { pid: string };
  const [firstVersion] = await estate.store.listVersions(pid, { after: 0, limit: 1 });
  if (firstVersion?.tick !== tick || firstVersion.purged)
    throw new ColonnadeError('not_found', 'an earlier request created the pillar, but its history is gone');
  await requirePermissionOn(principal, 'pillar:write', firstVersion);
  return toPillarView(firstVersion, await estate.incarnation());
}

/** As in Salt.Box, `created_by` must be the caller. */
function checkCreatedBy(body: PillarCreate, principal: Principal): void {
  if (body.created_by === undefined || body.created_by === principal.sub) return;
  const reason = 'created_by: must be the user of the API token, or left out';
  throw new ColonnadeError('unprocessable', reason, { field: 'created_by' });
}

/**
 * Checks that a name chosen by a user is not reserved.
 * @throws ColonnadeError `unprocessable`
 */
export function assertNameNotReserved(name: string): void {
  if (!name.startsWith(GENERATED_PILLAR_PREFIX)) return;
  const reason = `name: names that begin with ${GENERATED_PILLAR_PREFIX} are reserved for values created by !generate`;
  throw new ColonnadeError('unprocessable', reason, { field: 'name' });
}

/** @throws ColonnadeError `conflict` for a minion's own generated value */
export function rejectIfGenerated(
  { value }: Pick<PillarRecord, 'value'>,
  advice = 'rotate or change the pillar that contains its recipe',
): void {
  if (readOutline(value)?.generated !== true) return;
  throw new ColonnadeError('conflict', `only Colonnade writes this pillar: ${advice}`);
}

/** An admin may delete a generated value whose recipe is gone. @throws ColonnadeError `conflict` | `forbidden` */
export async function requireDeletable(
  estate: Estate,
  principal: Principal,
  pillar: PillarRecord,
): Promise<void> {
  if ((await findOrphanedValues(estate.store, [pillar])).length === 0) return rejectIfGenerated(pillar);
  requirePermission(principal.access.estateWide, 'pillar:purge-history');
}

/**
 * Refuses a structured value, because the routes for whole values would lose its markers.
 * @throws ColonnadeError `conflict`
 */
function rejectIfOutline({ pid, value }: PillarRecord): void {
  if (!hasOutline(value)) return;
  throw new ColonnadeError(
    'conflict',
    `this pillar has an outline: PUT /pillars/${pid}/outline changes its fields`,
  );
}

/** As in Salt.Box, PUT never updates the value of a secret. */
function secretImmutableError({ pid }: PillarRecord): ColonnadeError {
  const advice = `POST /pillars/${pid}/replace replaces it`;
  return new ColonnadeError('secret_immutable', `the value of a secret cannot be changed by PUT: ${advice}`);
}

/** The maximum number of fields listed in the audit record of a reveal. */
const MAX_AUDITED_FIELDS = 200;

/**
 * Routes for secrets: seal, unseal, replace and reveal. Only the first two switch a pillar between plain and secret.
 */
export function secretRoutes(deps: RouteDeps): readonly Route[] {
  const { estate, kms } = deps;
  const pillars = createPillarHandlers(estate);
  return [
    // The store purges plain values from the history in the same transaction.
    implement(
      'POST /pillars/:pid/seal',
      pillars.change(async (pillar, { call }) => {
        rejectIfOutline(pillar);
        if (pillar.isSecret) throw new ColonnadeError('conflict', 'this pillar is already a secret');
        return withValue(pillar, await kms.seal(pillar, pillar.value, call), true);
      }),
    ),
    // Unsealing reveals the value and makes it visible to everyone who can read the estate, so it needs both
    // permissions.
    implement('POST /pillars/:pid/unseal', async (input) => {
      requirePermission(input.principal.permissions, 'pillar:write');
      const unseal = pillars.change(async (pillar, { principal, actor, body = {} }: typeof input) => {
        await requirePermissionOn(principal, 'secret:reveal', pillar);
        if (body.field === undefined && body.except === undefined) rejectIfOutline(pillar);
        if (!pillar.isSecret)
          throw new ColonnadeError('conflict', 'this pillar is not a secret', { reason: 'not_secret' });
        const unsealed = await unsealValue(kms, input, pillar, body);
        if (actor.way !== 'propose') return withValue(pillar, unsealed.value, unsealed.isSecret);
        // Every viewer can read a proposal, so it keeps the ciphertext and only names the step.
        recordAuditSummary('decrypted when applied');
        const { pid, tick, value } = pillar;
        const deferred = { step: 'unseal', tick, ...body } as const;
        return {
          ...withValue(pillar, value, true),
          mutations: [{ kind: 'pillar.update', pid, expectTick: tick, value, isSecret: true, deferred }],
        };
      });
      return unseal({
        ...input,
        actor: { ...input.actor, notSecret: undefined },
        permission: 'pillar:write',
      });
    }),
    // Replaces a secret in one step, with a new DEK and the same pid. Salt.Box has no such route, and its PUT, like
    // ours, refuses to change a secret.
    implement(
      'POST /pillars/:pid/replace',
      pillars.change(async (pillar, input) => {
        rejectIfOutline(pillar);
        if (!pillar.isSecret) {
          const advice = `PUT /pillars/${pillar.pid} changes its value, POST /pillars/${pillar.pid}/seal makes it a secret`;
          throw new ColonnadeError('conflict', `this pillar is not a secret: ${advice}`, {
            reason: 'not_secret',
          });
        }
        return withValue(pillar, await sealForStore(kms, input, pillar, input.body.value), true);
      }),
    ),
    implement('GET /pillars/:pid/type', async (input) => {
      const pillar = await pillars.find(input);
      if (!pillar.isSecret) return { body: { type: getValueType(pillar.value) } };
      const outline = readOutline(pillar.value);
      if (outline !== undefined)
        return {
          body: {
            type: await findSecretFieldType(kms, pillar, outline, input.query.field ?? '', input.call),
          },
        };
      const [type = null] = await fetchSecretTypes(
        kms,
        [{ context: pillar, value: pillar.value }],
        input.call,
      );
      return { body: { type } };
    }),
    // The response is sent only after its audit record is written (see audit.ts), and is never stored.
    implement('POST /pillars/:pid/reveal', async (input) => {
      const { proposal } = input.query;
      const pillar =
        proposal === undefined
          ? ((await findDeletedGeneratedValue(deps, input.principal, input.params.pid)) ??
            (await pillars.find(input)))
          : await findProposedPillar(deps, input.principal, proposal, input.params.pid);
      if (isMinionGeneratedPillar(pillar)) await authorizeGeneratedReveal(estate, input.principal, pillar);
      const { pid, name, tick: clock } = pillar;
      if (!pillar.isSecret)
        throw new ColonnadeError(
          'conflict',
          `this pillar is not a secret: GET /pillars/${pid} shows its value`,
          { reason: 'not_secret' },
        );
      annotateAudit({ [REVEALED_CLOCK_ANNOTATION]: String(clock) });
      const { field } = input.query;
      const outline = readOutline(pillar.value);
      if (outline !== undefined) {
        const { value, ids } = await revealField(kms, input, pillar, outline, field ?? '');
        if (ids.length <= MAX_AUDITED_FIELDS) annotateAudit({ [REVEALED_FIELDS_ANNOTATION]: ids.join(' ') });
        return { body: { pid, name, value, clock } };
      }
      if (field !== undefined)
        throw new ColonnadeError(
          'conflict',
          'this pillar is encrypted as a whole: reveal it without a field',
        );
      return { body: { pid, name, value: await decryptStoredValue(kms, input, pillar), clock } };
    }),
  ];
}

/**
 * A generated value is stored with its minion, but a team inherits it if the recipe is somebody else's.
 * @throws ColonnadeError `forbidden`
 */
function authorizeGeneratedReveal(
  { store }: Estate,
  principal: Principal,
  pillar: PillarAddress,
): Promise<void> {
  return authorizeScopesOrTeams(principal, async (caller, isTeam) => {
    await requirePermissionOn(caller, 'secret:reveal', pillar);
    const env = parseEnv(pillar.pillarenv);
    if (!isTeam || env.kind !== 'minion') return;
    const minion = { master: env.master, id: env.minionId };
    const slots = (await Array.fromAsync(findMinionSlots(store, [minion], [pillar.name]))).flat();
    const recipe = slots.find(({ address }) => address.name === pillar.name)?.source.pillar;
    const hint = 'a team can reveal a generated value only if it also owns the recipe';
    if (recipe === undefined) requirePermission(caller.access.estateWide, 'secret:reveal', hint);
    else await requirePermissionOn(principal, 'secret:reveal', recipe, hint);
  });
}

/**
 * A minion's generated value can't be restored, so an admin may read it from the history.
 * @throws ColonnadeError `not_found` for anyone else, as for every deleted pillar
 */
async function findDeletedGeneratedValue({ estate }: RouteDeps, { access }: Principal, pid: string) {
  const version = await estate.store.getVersion(pid);
  if (version?.op !== 'delete' || version.purged || !isMinionGeneratedPillar(version)) return undefined;
  if (!access.estateWide.has('pillar:purge-history'))
    throw new ColonnadeError('not_found', 'this value was deleted, so only an admin can reveal it');
  recordAuditSummary(`${version.name}, a deleted value of ${version.tgtId}`);
  return version;
}

/**
 * Returns a pillar as a proposal would write it. Revealing a secret that the proposal moves needs permission at both
 * locations, because the move is not approved yet. Likewise, a restored secret needs permission where it used to be.
 */
async function findProposedPillar(deps: RouteDeps, principal: Principal, id: string, pid: string) {
  const { before, after, tick, since, isTransfer, isRestore } = await readProposedPillar(deps, id, pid);
  annotateAudit({ [PROPOSAL_ANNOTATION]: id });
  for (const pillar of [before ?? after, after])
    await requirePermissionOn(principal, 'secret:reveal', pillar);
  const pastTargets = createPastTargetLocator(deps.estate.store, principal);
  await requirePermissionOn(principal, 'secret:reveal', await pastTargets.locateAt(after, since));
  if (isTransfer) {
    // The source's ID may have been reused too. If retention has removed the version, its ancestors are unknown.
    const version = await deps.estate.store.getVersionBefore(pid, since + 1);
    const sourcePillar = before ?? after;
    const source = version
      ? await pastTargets.locateVersion(version)
      : { ...sourcePillar, branch: [sourcePillar.tgtId], teamBranch: [], isFormer: true };
    await requirePermissionOn(principal, 'secret:reveal', source);
  }
  if (!principal.access.estateWide.has('secret:reveal')) {
    const sources = await findSecretSources(deps.estate.store, { after, since, isRestore });
    if (sources === undefined)
      await requirePermissionOn(principal, 'secret:reveal', { ...after, branch: [], isFormer: true });
    for (const source of sources ?? [])
      await requirePermissionOn(principal, 'secret:reveal', await pastTargets.locateVersion(source));
  }
  recordAuditSummary(`${after.name}, as in proposal ${id}`);
  return { ...after, tick };
}
