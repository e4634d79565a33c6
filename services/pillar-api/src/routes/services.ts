import { randomUUID } from 'node:crypto';
import {
  type CallContext,
  ColonnadeError,
  ENROLLMENT_LIFETIME_MAX_S,
  LIMITS,
  missingRecordErrorOptions,
  type Workload,
} from '@colonnade/contracts';
import type { Mutation, OutsideServiceRecord } from '@colonnade/estate-store';
import { checkPlatformTrustSettings } from '@colonnade/identity';
import type { Principal } from '../auth/authenticate.ts';
import { getCallingService } from '../auth/calling-service.ts';
import { createPermissionFilter, requirePermissionOn } from '../auth/rights.ts';
import { recordAuditSummary } from '../estate/audit-annotations.ts';
import type { Estate } from '../estate/estate.ts';
import { createFieldError } from '../estate/field-error.ts';
import { createRequestlessActor } from '../estate/pipeline-types.ts';
import { slicePage } from '../http/pagination.ts';
import { createRecordHandlers } from '../http/record-handlers.ts';
import { implement, type Route } from '../http/route.ts';
import { recordCredentialMetadata, revokeExpiredCredentials } from '../identity/credentials.ts';
import { toPartialDeleteError } from '../identity/master-tokens.ts';
import { checkEventTypeSchemas, toStoredEventTypes } from '../service-events/event-types.ts';
import { readServices, toSubscriber } from '../subscriptions/subscriber.ts';
import { requireSubscriptionTeam } from '../subscriptions/team-rights.ts';
import { checkRemovedTypes, checkUnmatchedPatterns, toWarningsField } from '../subscriptions/warnings.ts';
import type { RouteDeps } from './deps.ts';
import { createEnrollment } from './masters.ts';
import {
  buildServiceMemberDeletion,
  buildServiceMemberPut,
  withServiceCollections,
} from './service-members.ts';
import { readSubscribedView } from './subscribed-view.ts';
import { toServiceView } from './views.ts';

/** Shared lookup, ETag handling and response format for the routes that act on one service. */
export function createServiceHandlers(estate: Estate) {
  return createRecordHandlers(estate, {
    noun: 'service',
    find: ({ id }: { id: string }) => estate.store.getService(id),
    view: toServiceView,
    namedPlace: ({ id }) => ({ service: id }),
  });
}

/** Routes for outside services and the event types that each may publish. */
export function serviceRoutes({
  estate,
  schemas,
  subscriptions,
  signInSettings,
}: RouteDeps): readonly Route[] {
  const services = createServiceHandlers(estate);
  return [
    implement('POST /services', async ({ principal, body: { id, types, subscription } }) => {
      await requirePermissionOn(principal, 'service:write', { service: id });
      const team = subscription && requireSubscriptionTeam(principal.access, id, subscription);
      await checkEventTypeSchemas(schemas, principal.rateKey, types);
      const subscriptionField = subscription && {
        subscription: (await subscriptions.plan(subscription, { team })).subscription,
      };
      const record = {
        id,
        types: toStoredEventTypes(types),
        enrolmentIds: [],
        createdAtMs: Date.now(),
        ...subscriptionField,
      };
      const mutations = [{ kind: 'service.put', expect: 'absent', record }] as const;
      const { clock } = await estate.write({ by: principal.sub, mutations, events: [] });
      const subscriber = toSubscriber(record);
      // Create the inbox now, so that the service's hosts can read right away. If the exchange is down, it is created
      // later.
      if (subscriber) await subscriptions.withInbox(subscriber, async () => {}).catch(() => {});
      const canRead = await createPermissionFilter(principal, 'estate:read');
      const warningFields =
        subscription &&
        toWarningsField(
          await checkUnmatchedPatterns(estate.store, subscription, { canRead, team }).catch(() => []),
        );
      const body = { ...toServiceView({ ...record, tick: clock.tick }, clock.incarnation), ...warningFields };
      return { body, location: `/services/${id}` };
    }),
    implement('GET /services', async (input) => {
      const { body } = await services.page(input, input.query, async (page) => {
        if (input.principal.access.estateWide.has('estate:read'))
          return await estate.store.listServices(page);
        // Filter before paging, because a cursor holds the name of a service.
        const canRead = await createPermissionFilter(input.principal, 'estate:read');
        const readable = (await readServices(estate.store)).filter(({ id }) => canRead({ service: id }));
        return slicePage(readable, page, ({ id }) => id);
      });
      return { body: body && { ...body, items: await withServiceCollections(estate.store, body.items) } };
    }),
    implement('GET /services/:id', async (input) => {
      const reader = getCallingService(input.principal);
      if (reader !== undefined)
        return {
          body: await readSubscribedView(estate, signInSettings?.teams ?? {}, reader, input.params.id),
        };
      const view = toServiceView(await services.find(input), await estate.incarnation());
      return { body: (await withServiceCollections(estate.store, [view]))[0] };
    }),
    implement('PUT /services/:id', async (input) => {
      const {
        principal,
        actor,
        body: { types, collections },
      } = input;
      const { tick: expect, ...before } = await services.findToChange(input);
      const record = types === undefined ? before : { ...before, types: toStoredEventTypes(types) };
      const mutations: Mutation[] = [];
      const warnings: string[] = [];
      if (types !== undefined) {
        if (actor.way === 'propose')
          throw createFieldError(
            'types',
            'need no approval and cannot be proposed, so change them separately',
          );
        await checkEventTypeSchemas(schemas, principal.rateKey, types);
        const canRead = await createPermissionFilter(principal, 'estate:read');
        const findings = await checkRemovedTypes(estate.store, [record], canRead);
        warnings.push(...findings.map(({ warning }) => warning));
        mutations.push({ kind: 'service.put', expect, record });
      }
      if (collections !== undefined)
        mutations.push(await buildServiceMemberPut(estate.store, before.id, collections, principal.sub));
      const door = collections === undefined ? 'settings' : 'membership';
      const written = await estate.submit({ door, actor, mutations, events: [] });
      if (collections !== undefined) recordAuditSummary(`collections: ${collections.join(', ') || 'none'}`);
      const { tick, incarnation } = written.clock;
      const [view] = await withServiceCollections(estate.store, [
        toServiceView({ ...record, tick }, incarnation),
      ]);
      return { body: view && { ...view, ...toWarningsField([...warnings, ...written.warnings]) } };
    }),
    implement(
      'DELETE /services/:id',
      services.remove(
        // The pipeline revokes the enrollments just before the commit.
        async ({ id, tick: expect }) => ({
          door: 'settings',
          mutations: [
            ...(await buildServiceMemberDeletion(estate.store, id)),
            { kind: 'service.delete', id, expect },
          ],
          events: [],
        }),
        (error) =>
          error instanceof ColonnadeError && error.reason === 'held'
            ? error
            : toPartialDeleteError(
                error,
                'its enrollments were revoked, but the service still exists',
                'delete it',
              ),
      ),
    ),
  ];
}

/** Routes for the hosts that may act as a service. */
export function enrollmentRoutes({ estate, kms, telemetry, dateGuard }: RouteDeps): readonly Route[] {
  const services = createServiceHandlers(estate);
  const enroll = async <V extends { id: string; expires_at?: string }>(
    input: Parameters<typeof services.find>[0] & { call: CallContext },
    createCredential: (workload: Workload) => Promise<V>,
  ) => {
    const service = await services.find(input);
    await ensureEnrollmentCapacity({ estate, kms, dateGuard }, input, service);
    const view = await createCredential({ kind: 'service', service: service.id });
    // An unlisted enrolment is useless, so no cleanup is needed if this write fails.
    await changeEnrollments(estate, input.principal, service.id, (latest) => {
      assertEnrollmentCapacity(latest);
      return [...latest.enrolmentIds, view.id];
    });
    if (view.expires_at !== undefined) {
      const issued = { service: service.id, id: view.id, expiresAtMs: Date.parse(view.expires_at) };
      await recordCredentialMetadata(estate.store, telemetry, { ...issued, kind: 'enrollment' });
    }
    return { body: view, location: `/services/${service.id}/enrolments/${view.id}` };
  };
  return [
    implement('POST /services/:id/enrolments', (input) =>
      enroll(input, (workload) =>
        createEnrollment(kms, input.principal, workload, input.body?.expires_in_s, input.call),
      ),
    ),
    implement('POST /services/:id/trusts', (input) =>
      enroll(input, async (workload) => {
        checkPlatformTrustSettings(input.body);
        const request = {
          workload,
          sid: randomUUID(),
          lifetime_s: ENROLLMENT_LIFETIME_MAX_S,
          trust: input.body,
        };
        return {
          id: request.sid,
          key_prefix: (await kms.createEnrollment(input.principal, request, input.call)).token,
        };
      }),
    ),
    implement('DELETE /services/:id/enrolments/:sid', async (input) => {
      const { principal, params, call } = input;
      const { id, enrolmentIds } = await services.find(input);
      if (!enrolmentIds.includes(params.sid))
        throw new ColonnadeError('not_found', 'the service has no such enrollment');
      // Revoke in crypto-kms first. If the second step fails, the identity is already invalid and the call can be
      // retried.
      await kms.revokeIdentity(principal, params.sid, call);
      await changeEnrollments(estate, principal, id, (latest) =>
        latest.enrolmentIds.filter((sid) => sid !== params.sid),
      );
      return {};
    }),
  ];
}

function changeEnrollments(
  { store, submit }: Estate,
  { sub }: Principal,
  id: string,
  change: (latest: OutsideServiceRecord) => readonly string[],
) {
  return submit(async () => {
    const latest = await store.getService(id);
    if (latest === undefined)
      throw new ColonnadeError('not_found', 'there is no such service', missingRecordErrorOptions('service'));
    const { tick: expect, ...before } = latest;
    const record = { ...before, enrolmentIds: change(latest) };
    return {
      door: 'settings',
      actor: createRequestlessActor(sub),
      mutations: [{ kind: 'service.put', expect, record }],
    };
  });
}

/**
 * If the service's list is full, removes the enrollments that expired unused.
 * @throws ColonnadeError `conflict` if there are none
 */
async function ensureEnrollmentCapacity(
  { estate, kms, dateGuard }: Pick<RouteDeps, 'estate' | 'kms' | 'dateGuard'>,
  caller: { principal: Principal; call: CallContext },
  service: OutsideServiceRecord,
): Promise<void> {
  if (service.enrolmentIds.length < LIMITS.enrolmentsPerService) return;
  const expired = await revokeExpiredCredentials(
    estate.store,
    kms,
    caller,
    service.enrolmentIds,
    dateGuard.earliestNowMs(),
  );
  if (expired.length === 0) return assertEnrollmentCapacity(service);
  await changeEnrollments(estate, caller.principal, service.id, (latest) =>
    latest.enrolmentIds.filter((id) => !expired.includes(id)),
  );
}

function assertEnrollmentCapacity({ enrolmentIds }: OutsideServiceRecord): void {
  const maxEnrollments = LIMITS.enrolmentsPerService;
  if (enrolmentIds.length < maxEnrollments) return;
  throw new ColonnadeError(
    'conflict',
    `a service can have at most ${maxEnrollments} enrollments: delete one first`,
  );
}
