import { EVENTS_STREAM, LIMITS, SERVICES_MASTER } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { createApprovalGate } from '../approvals/gate.ts';
import { listCollectionHolders } from '../auth/collection-holders.ts';
import { listSignInRoles } from '../auth/sign-in-roles.ts';
import { createReferenceCache } from '../effects/reference-cache.ts';
import { createChangeStreams } from '../estate/live-feed/change-streams.ts';
import { createOutboxRelay } from '../estate/outbox-relay.ts';
import { generateMissingValues } from '../generated-values/generate-route.ts';
import { createGeneratedValueScheduler } from '../generated-values/generator.ts';
import { createServicePillarReader } from '../identity/service-pillars.ts';
import { defineLeases, estateJobs } from '../jobs.ts';
import { createChangingGrainTracker } from '../minions/changing-grains.ts';
import { createMinionLifecycle } from '../minions/lifecycle.ts';
import { createMembershipRepair } from '../minions/membership/repair.ts';
import { createEstate } from '../pipeline/submit.ts';
import { describeWrite } from '../routes/write-outcome.ts';
import { createSchemaEngine } from '../schemas/schema-engine.ts';
import { createTaskIdentityIssuer } from '../tasks/task-identities.ts';
import { createTaskStatePublisher } from '../tasks/task-states.ts';
import type { BaseContext } from './base.ts';
import type { EventsFeature } from './events.ts';

export type EstateFeature = ReturnType<typeof addEstateFeature>;

/** Adds the pipeline that writes the estate, and the jobs that follow each write. */
export function addEstateFeature(base: BaseContext, { subscriptions }: EventsFeature) {
  const { stack, config, store, jobStore, bus, kms, auditor, telemetry, jobs, signInSetup, oidc } = base;
  // Every process shares the outbox, so a backlog must not take them out of service, where nobody could ask `health`.
  base.health.addCheck(
    'outbox',
    () => (base.installation.getFault() ? undefined : checkOutbox(store, config.outboxMaxAgeMs)),
    { isOptional: true },
  );
  const schemas = stack.use(createSchemaEngine());
  const relay = createOutboxRelay({
    store,
    bus,
    telemetry,
    lease: defineLeases(jobStore, config).relay,
    onPublished: () => subscriptions.announceStored(EVENTS_STREAM),
  });
  // An entry that says "ended" is final, so a jump of the date must not write one. Readers check the expiry themselves.
  const nowMs = base.dateGuard.earliestNowMs;
  const taskStates = createTaskStatePublisher({ store, bus, nowMs, onError: telemetry.taskStatesFailed });
  const changes = createChangeStreams(store);
  const references = createReferenceCache(store);
  const lifecycle = createMinionLifecycle(base, bus, config.deletionHooks);
  const changingGrains = createChangingGrainTracker(store);
  const maxBytes = config.store.kind === 'mongodb' ? config.mongodbImportMaxMib * 2 ** 20 : Infinity;
  const estate = createEstate({
    store,
    kms,
    schemas,
    references,
    lifecycle,
    createGate: createApprovalGate,
    teams: signInSetup.signInSettings?.teams,
    listCollectionHolders: (id) => listCollectionHolders(id, signInSetup.signInSettings, oidc?.groupRoles),
    listSignInRoles: () => listSignInRoles(signInSetup.signInSettings, oidc?.groupRoles),
    describeWrite: (change, outcome) =>
      describeWrite(
        { store, references, logFailure: (error) => telemetry.jobFailed('countMinions', error) },
        change,
        outcome,
      ),
    maxMutations: maxBytes / LIMITS.importChangeBytes,
    onReconcileFailed: (): void => memberships.requestFullCheck(),
    onChecksFailed: (error) => telemetry.jobFailed('checkEmergency', error),
    onInventoryWritten: (outcome) =>
      void changingGrains.record(outcome).catch((error) => telemetry.jobFailed('countGrainChanges', error)),
    onWritten(change): void {
      generator.onWritten(change);
      jobs.wake('generateValues');
      jobs.wake('relayOutbox');
      // Wake this job only for task changes, because each round ends with a heartbeat that is synced to disk.
      if (change.mutations.some(({ kind }) => kind.startsWith('task.'))) jobs.wake('publishTaskStates');
      jobs.wake('streamChanges');
    },
  });
  const memberships = createMembershipRepair(estate, telemetry.membershipsRepaired);
  const generator = createGeneratedValueScheduler(store, { estate, kms, auditor }, base.dateGuard);
  const identities = createTaskIdentityIssuer({ store, kms, taskStates, telemetry });
  const servicePillars = createServicePillarReader({
    estate,
    kms,
    changes,
    async generateValues(id, user, call) {
      await base.installation.requireWritableStore();
      await generateMissingValues(
        { estate, kms, auditor },
        { master: SERVICES_MASTER, id },
        undefined,
        call,
        user,
      );
    },
    teams: signInSetup.signInSettings?.teams,
    requestBudgetMs: config.requestBudgetMs,
  });
  const feature = {
    servicePillars,
    estate,
    schemas,
    references,
    lifecycle,
    changes,
    generator,
    identities,
    changingGrains,
  };
  jobs.add(estateJobs({ ...base, ...feature, store: jobStore, relay, taskStates, memberships }));
  return feature;
}

async function checkOutbox(store: EstateStore, outboxMaxAgeMs: number): Promise<void> {
  const [oldest] = await store.readOutbox(1);
  const ageMs = oldest === undefined ? 0 : Date.now() - oldest.timeMs;
  if (ageMs > outboxMaxAgeMs) throw new Error(`an event has been waiting for ${Math.round(ageMs / 1000)} s`);
}
