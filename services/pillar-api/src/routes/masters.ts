import { randomUUID } from 'node:crypto';
import {
  type CallContext,
  ColonnadeError,
  type CredentialKind,
  generateServiceEnrollmentId,
  LIMITS,
  missingRecordErrorOptions,
  toIsoTime,
  type Workload,
} from '@colonnade/contracts';
import { type MasterHostStatus, type MasterRecord, parseMasterHosts } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { recordTokenDeletions } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
import { buildMasterEvent } from '../estate/estate-events.ts';
import type { Actor } from '../estate/pipeline-types.ts';
import { toOptionalIsoTime, toServeField } from '../estate/view-fields.ts';
import { slicePage } from '../http/pagination.ts';
import { createRecordHandlers, withWarningsInBody } from '../http/record-handlers.ts';
import { implement, type Route } from '../http/route.ts';
import {
  type CredentialMetadata,
  readCredentialMetadata,
  recordCredentialMetadata,
  revokeExpiredCredentials,
} from '../identity/credentials.ts';
import { issueMasterToken, revokeIfWriteFails, toPartialDeleteError } from '../identity/master-tokens.ts';
import { createRedisUser } from '../identity/redis-users.ts';
import type { KmsClient } from '../kms/kms.ts';
import type { RouteDeps } from './deps.ts';
import { toMasterView } from './views.ts';

/** Routes for logical masters; a failover group counts as one. crypto-kms issues and revokes their tokens. */
export function masterRoutes({ estate, kms, config, telemetry, dateGuard }: RouteDeps): readonly Route[] {
  const recordIssued = (master: string, kind: CredentialKind, id: string, expiresAt: string) =>
    recordCredentialMetadata(estate.store, telemetry, {
      master,
      id,
      kind,
      expiresAtMs: Date.parse(expiresAt),
    });
  const masters = createRecordHandlers(estate, {
    noun: 'master',
    find: ({ id }: { id: string }) => estate.store.getMaster(id),
    view: toMasterView,
  });
  // A team needs the environments of its minions' masters, but not their credentials or hosts.
  const teamMasters = createRecordHandlers(estate, {
    noun: 'master',
    find: ({ id }: { id: string }) => estate.store.getMaster(id),
    view: (master, incarnation) => toMasterView({ ...master, tokenIds: [] }, incarnation),
    target: ({ id }) => ({ masterId: id }),
    namedPlace: ({ id }) => ({ masterId: id }),
  });
  const readsAll = ({ access }: Principal) => access.estateWide.has('estate:read');
  return [
    implement('POST /masters', async ({ principal, actor, body, call }) => {
      const { id } = body;
      if ((await estate.store.getMaster(id)) !== undefined) {
        throw new ColonnadeError('already_exists', 'a master with this id already exists', { field: 'id' });
      }
      const token = await issueMasterToken(kms, principal, id, body.token_lifetime_s, call);
      const record = {
        id,
        envs: body.envs ?? [],
        tokenIds: [token.jti],
        onUnknownMinion: body.on_unknown_minion ?? 'register',
        ...toServeField(body.serve),
      };
      const pendingWrite = estate.submit({
        actor,
        door: 'membership',
        mutations: [{ kind: 'master.put', expect: 'absent', record }],
        events: [buildMasterEvent('master.registered', record)],
      });
      const { clock } = await revokeIfWriteFails(kms, principal, token.jti, call, pendingWrite);
      await recordIssued(id, 'token', token.jti, token.expires_at);
      const view = toMasterView({ ...record, tick: clock.tick }, clock.incarnation);
      const bridge = {
        ...(await createRedisUser(id, config.redisUsersDir)),
        ...(config.bridgePublicKey !== undefined && { bridge_key: config.bridgePublicKey }),
      };
      return { body: { ...view, token, bridge }, location: `/masters/${id}` };
    }),
    implement('GET /masters', (input) =>
      (readsAll(input.principal) ? masters : teamMasters).page(input, input.query, async (page, isVisible) =>
        slicePage((await estate.store.listMasters()).filter(isVisible), page, ({ id }) => id),
      ),
    ),
    implement('GET /masters/:id', async (input) => {
      if (!readsAll(input.principal)) return await teamMasters.get(input);
      const master = await masters.find(input);
      const incarnation = await estate.incarnation();
      const view = toMasterView(master, incarnation);
      const [report] = await estate.store.getMasterReports(incarnation, [master.id]);
      const hosts = parseMasterHosts(report)
        .hosts.map(toHostView)
        .sort((a, b) => a.name.localeCompare(b.name));
      const credentials = await readCredentialMetadata(estate.store, master.tokenIds);
      return {
        body: { ...view, credentials: credentials.map(toCredentialView), ...(hosts.length > 0 && { hosts }) },
      };
    }),
    implement(
      'PUT /masters/:id',
      withWarningsInBody(
        masters.change(async ({ tick: expect, serve, ...before }, { body }) => {
          const record = {
            ...before,
            envs: body.envs,
            onUnknownMinion: body.on_unknown_minion,
            ...toServeField(body.serve ?? serve),
          };
          return {
            record,
            door: 'membership',
            mutations: [{ kind: 'master.put', expect, record }],
            events: [buildMasterEvent('master.updated', record)],
          };
        }),
      ),
    ),
    implement('DELETE /masters/:id', async (input) => {
      const tokens = await estate.store.listTokens();
      const remove = masters.remove<typeof input>(
        async (master, { principal, call }) => {
          const { id, tick: expect, tokenIds } = master;
          const minions = await estate.store.listMinions({ master: id }, { after: undefined, limit: 1 });
          if (minions.rows.length > 0)
            throw new ColonnadeError('conflict', 'the master has minions: delete them first');
          // Revoke the tokens in crypto-kms first, so that a deleted master can no longer decrypt secrets.
          for (const jti of tokenIds) await kms.revokeIdentity(principal, jti, call);
          return {
            door: 'membership',
            mutations: [{ kind: 'master.delete', id, expect }],
            events: [buildMasterEvent('master.deleted', master)],
          };
        },
        (error) => {
          const advice =
            'delete its minions and then the master, or create a token with POST /masters/{id}/tokens';
          return toPartialDeleteError(error, 'its tokens were revoked, but the master still exists', advice);
        },
      );
      const result = await remove(input);
      recordTokenDeletions(tokens.filter(({ inventoriesOf }) => inventoriesOf === input.params.id));
      return result;
    }),
    // A master can have several tokens, so that one can be replaced without downtime.
    implement('POST /masters/:id/tokens', async (input) => {
      const { principal, body, call } = input;
      const master = await masters.find(input);
      const uncounted = await ensureTokenCapacity({ estate, kms, dateGuard }, input, master);
      const token = await issueMasterToken(kms, principal, master.id, body?.token_lifetime_s, call);
      const pendingWrite = addToken(estate, input.actor, master.id, token.jti, uncounted);
      await revokeIfWriteFails(kms, principal, token.jti, call, pendingWrite);
      await recordIssued(master.id, 'token', token.jti, token.expires_at);
      return { body: token, location: `/masters/${master.id}/tokens/${token.jti}` };
    }),
    implement('DELETE /masters/:id/tokens/:jti', async (input) => {
      const { jti } = input.params;
      const { id, tokenIds } = await masters.find(input);
      if (!tokenIds.includes(jti))
        throw new ColonnadeError(
          'not_found',
          'the master has no such token',
          missingRecordErrorOptions('token'),
        );
      // Revoke in crypto-kms first. If the second step fails, the token is already invalid and the call can be retried.
      await kms.revokeIdentity(input.principal, jti, input.call);
      await changeTokens(estate, input.actor, id, (latest) =>
        latest.tokenIds.filter((tokenId) => tokenId !== jti),
      );
      return {};
    }),
    // The enrolment's ID is listed among the master's tokens right away, and deleting it from that list revokes the
    // identity.
    implement('POST /masters/:id/enrolments', async (input) => {
      const { principal, body, call } = input;
      const master = await masters.find(input);
      const uncounted = await ensureTokenCapacity({ estate, kms, dateGuard }, input, master);
      const workload = { kind: 'master', master: master.id } as const;
      const view = await createEnrollment(kms, principal, workload, body?.expires_in_s, call);
      // An unlisted token is useless, so no cleanup is needed if this write fails.
      await addToken(estate, input.actor, master.id, view.id, uncounted);
      await recordIssued(master.id, 'enrollment', view.id, view.expires_at);
      return { body: view, location: `/masters/${master.id}/tokens/${view.id}` };
    }),
  ];
}

/**
 * Adds a token to the master's list, which makes it valid.
 * @throws ColonnadeError `conflict`
 */
function addToken(
  estate: Estate,
  actor: Actor,
  master: string,
  tokenId: string,
  uncounted: readonly string[],
) {
  return changeTokens(estate, actor, master, (latest) => {
    assertTokenCapacity(latest, uncounted);
    return [...latest.tokenIds, tokenId];
  });
}

export function changeTokens(
  estate: Estate,
  actor: Actor,
  id: string,
  change: (latest: MasterRecord) => readonly string[],
) {
  return estate.submit(async () => {
    const latest = await requireMaster(estate, id);
    const { tick: expect, ...before } = latest;
    const record = { ...before, tokenIds: change(latest) };
    const events = [buildMasterEvent('master.updated', record)];
    return { door: 'settings', actor, mutations: [{ kind: 'master.put', expect, record }], events };
  });
}

/** @throws ColonnadeError `not_found` */
export async function requireMaster(estate: Estate, id: string): Promise<MasterRecord> {
  const master = await estate.store.getMaster(id);
  if (master === undefined)
    throw new ColonnadeError('not_found', 'there is no such master', missingRecordErrorOptions('master'));
  return master;
}

export function toCredentialView({ id, kind, expiresAtMs, usedAtMs }: CredentialMetadata) {
  return {
    id,
    kind: kind ?? null,
    expires_at: toOptionalIsoTime(expiresAtMs),
    last_used_at: toOptionalIsoTime(usedAtMs),
  };
}

/**
 * If the master's list is full, removes its expired tokens and the enrollments that expired unused.
 * @returns the IDs without a note, which may have expired or may still be in use, so they stay but don't count
 * @throws ColonnadeError `conflict` if there is still no room
 */
async function ensureTokenCapacity(
  { estate, kms, dateGuard }: Pick<RouteDeps, 'estate' | 'kms' | 'dateGuard'>,
  { principal, actor, call }: { principal: Principal; actor: Actor; call: CallContext },
  master: MasterRecord,
): Promise<string[]> {
  if (master.tokenIds.length < LIMITS.tokensPerMaster) return [];
  const credentials = await readCredentialMetadata(estate.store, master.tokenIds);
  const uncounted = credentials.filter(({ kind }) => kind === undefined).map(({ id }) => id);
  const expired = await revokeExpiredCredentials(
    estate.store,
    kms,
    { principal, call },
    master.tokenIds,
    dateGuard.earliestNowMs(),
  );
  if (expired.length === 0) assertTokenCapacity(master, uncounted);
  else
    await changeTokens(estate, actor, master.id, (latest) =>
      latest.tokenIds.filter((id) => !expired.includes(id)),
    );
  return uncounted;
}

function assertTokenCapacity(master: MasterRecord, uncounted: readonly string[]): void {
  const maxTokens = LIMITS.tokensPerMaster;
  if (master.tokenIds.filter((id) => !uncounted.includes(id)).length < maxTokens) return;
  throw new ColonnadeError('conflict', `a master can have at most ${maxTokens} tokens: delete one first`);
}

/** An hour is long enough to get the token to the host, and short enough that a forgotten one does no harm. */
const ENROLLMENT_LIFETIME_S = 3600;

/**
 * Asks crypto-kms for a one-time token, using the admin's grant. The token becomes valid once its ID is listed on the
 * workload.
 */
export async function createEnrollment(
  kms: KmsClient,
  principal: Principal,
  workload: Workload,
  expiresInS: number | undefined,
  call: CallContext,
) {
  const sid = workload.kind === 'service' ? generateServiceEnrollmentId() : randomUUID();
  const request = { workload, sid, lifetime_s: expiresInS ?? ENROLLMENT_LIFETIME_S };
  const { token, expires_at_ms } = await kms.createEnrollment(principal, request, call);
  return { id: sid, token, expires_at: toIsoTime(expires_at_ms) };
}

function toHostView({ host, atMs, setup }: MasterHostStatus) {
  return {
    name: host,
    last_report_at: toIsoTime(atMs),
    module_version: setup?.module_version ?? null,
    findings: setup?.findings ?? [],
  };
}
