import { ColonnadeError, LIMITS, toColonnadeError } from '@colonnade/contracts';
import type { ServiceRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { asHalfDeleted } from '../auth/master-tokens.ts';
import { type Estate, whileRaced } from '../estate/estate.ts';
import type { ParsedBody } from '../http/body.ts';
import { recordsOf } from '../http/records.ts';
import { implement, type Route } from '../http/route.ts';
import { buryServiceEvent } from '../service-events/dead-letters.ts';
import { checkTypes, valueOfTypes } from '../service-events/own-types.ts';
import { checkServiceEvent, publishServiceEvent, refusalReason } from '../service-events/publish.ts';
import { makeEnrolment } from './masters.ts';
import type { Parts } from './parts.ts';
import { viewService } from './views.ts';

/** Services that are no part of Colonnade: what each may publish, and the hosts that may do it. */
export function serviceRoutes({ estate, kms, schemas }: Parts): readonly Route[] {
  const services = recordsOf(estate, {
    what: 'service',
    find: ({ id }: { id: string }) => estate.store.getService(id),
    view: viewService,
  });
  return [
    implement('POST /services', async ({ principal, body: { id, types } }) => {
      await checkTypes(schemas, principal.rateKey, types);
      const record = { id, types: valueOfTypes(types), enrolmentIds: [] };
      const mutations = [{ kind: 'service.put', expect: 'absent', record }] as const;
      const { clock } = await estate.write({ by: principal.sub, mutations, events: [] });
      const body = viewService({ ...record, tick: clock.tick }, clock.incarnation);
      return { body, location: `/services/${id}` };
    }),
    implement(
      'GET /services',
      services.list((page) => estate.store.listServices(page)),
    ),
    implement('GET /services/:id', services.get),
    implement(
      'PUT /services/:id',
      services.change(async ({ tick: expect, ...before }, { principal, body: { types } }) => {
        await checkTypes(schemas, principal.rateKey, types);
        const record = { ...before, types: valueOfTypes(types) };
        return { record, mutations: [{ kind: 'service.put', expect, record }], events: [] };
      }),
    ),
    implement(
      'DELETE /services/:id',
      services.remove(
        async ({ id, tick: expect, enrolmentIds }, { principal, call }) => {
          // The KMS first: what is gone from the estate must get no further token.
          for (const sid of enrolmentIds) await kms.revokeIdentity(principal, sid, call);
          return { mutations: [{ kind: 'service.delete', id, expect }], events: [] };
        },
        (thrown) =>
          asHalfDeleted(thrown, 'its enrolments are revoked, but the service is still there', 'delete it'),
      ),
    ),
    implement('POST /services/:id/enrolments', async (input) => {
      const { principal, body, call } = input;
      const service = await services.find(input);
      checkRoom(service);
      const workload = { kind: 'service', service: service.id } as const;
      const view = await makeEnrolment(kms, principal, workload, body?.expires_in_s, call);
      // An enrolment that is not listed is good for nothing, so this write may fail without a trace.
      await changeEnrolments(estate, principal, service.id, (latest) => {
        checkRoom(latest);
        return [...latest.enrolmentIds, view.id];
      });
      return { body: view, location: `/services/${service.id}/enrolments/${view.id}` };
    }),
    implement('DELETE /services/:id/enrolments/:sid', async (input) => {
      const { principal, params, call } = input;
      const { id, enrolmentIds } = await services.find(input);
      if (!enrolmentIds.includes(params.sid))
        throw new ColonnadeError('not_found', 'the service has no such enrolment');
      // The KMS first: when the second step fails, the identity is dead already and the call can be repeated.
      await kms.revokeIdentity(principal, params.sid, call);
      await changeEnrolments(estate, principal, id, (latest) =>
        latest.enrolmentIds.filter((one) => one !== params.sid),
      );
      return {};
    }),
  ];
}

function changeEnrolments(
  { store, write }: Estate,
  { sub }: Principal,
  id: string,
  change: (latest: ServiceRecord) => readonly string[],
): Promise<void> {
  return whileRaced(async () => {
    const latest = await store.getService(id);
    if (latest === undefined) throw new ColonnadeError('not_found', 'there is no such service');
    const { tick: expect, ...before } = latest;
    const record = { ...before, enrolmentIds: change(latest) };
    await write({ by: sub, mutations: [{ kind: 'service.put', expect, record }], events: [] });
  });
}

function checkRoom({ enrolmentIds }: ServiceRecord): void {
  const most = LIMITS.enrolmentsPerService;
  if (enrolmentIds.length < most) return;
  throw new ColonnadeError('conflict', `a service has at most ${most} enrolments: delete one first`);
}

/**
 * A service publishes one event of a type of its own. Answered when the stream has it; what is refused for good is
 * answered when its dead letter is stored.
 */
export function serviceEventRoutes(parts: Parts): readonly Route[] {
  const { estate, bus, schemas, eventRates, events } = parts;
  const route = implement('POST /events', async ({ principal, body, call }) => {
    const { service, enrolment } = await serviceOf(estate, principal);
    await checkServiceEvent(schemas, principal.rateKey, service, body);
    const { duplicate } = await publishServiceEvent(bus, { service: service.id, enrolment }, body, call);
    events.serviceEvent(duplicate ? 'duplicate' : 'stored');
    return { status: duplicate ? 200 : 201, body: { id: body.id, duplicate } };
  });
  const run: Route['run'] = async (request, reply, principal, call) => {
    try {
      return await route.run(request, reply, principal, call);
    } catch (thrown) {
      const reason = refusalReason(thrown);
      const body = (request.body as ParsedBody | undefined)?.tree;
      if (reason === undefined || body === undefined) throw thrown;
      const { service } = await serviceOf(estate, principal);
      await buryServiceEvent(bus, service, body, { reason, error: toColonnadeError(thrown) }, call);
      events.serviceEvent(reason);
      throw thrown;
    }
  };
  return [{ ...route, rates: eventRates, run }];
}

/** The service that asks; it was there when the request came. */
async function serviceOf(
  estate: Estate,
  { workload }: Principal,
): Promise<{ service: ServiceRecord; enrolment: string }> {
  const identity = workload?.kind === 'identity' ? workload.identity : undefined;
  if (identity?.workload.kind !== 'service')
    throw new ColonnadeError('forbidden', 'this is for services, with an identity of their own');
  const service = await estate.store.getService(identity.workload.service);
  if (service === undefined || identity.sid === undefined || !service.enrolmentIds.includes(identity.sid))
    throw new ColonnadeError('unauthorized', 'the service was taken back meanwhile');
  return { service, enrolment: identity.sid };
}
