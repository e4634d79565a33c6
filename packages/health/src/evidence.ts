// The checks that need only NATS. `status` runs them too, when pillar-api gives no report.
import type { EvidenceSource } from '@colonnade/contracts';
import type { BusSnapshot } from '../inspect.ts';
import { checkFlows, type ReaderBacklogAge } from './check-flows.ts';
import { checkLostFiles } from './check-lost-files.ts';
import { checkFailingDatabaseMembers } from './check-members.ts';
import {
  checkHostClockSkew,
  checkMinimumInstances,
  checkMissingVitals,
  checkReadiness,
} from './check-processes.ts';
import { checkMultipleHookRunnerLeaders, checkUnresponsiveServices } from './check-services.ts';
import { checkStalledStreams, checkStreamsProvisioned, checkUnreachableReplicas } from './check-streams.ts';
import type { RunnableHealthCheck } from './run-checks.ts';

export { type RunnableHealthCheck, runHealthChecks } from './run-checks.ts';
export type { BusSnapshot };

type BusEvidence = BusSnapshot & {
  missing: readonly EvidenceSource[];
  pinged: readonly string[];
  silent: readonly string[];
  backlogs: readonly ReaderBacklogAge[];
  lostHosts?: readonly string[];
};

export const PROCESS_CHECKS: readonly RunnableHealthCheck<BusEvidence>[] = [
  // This comes first, because the advice for other problems may be to restart.
  { name: 'restart', run: ({ vitals }) => checkLostFiles(vitals) },
  {
    name: 'service',
    run: (evidence) =>
      checkUnresponsiveServices(evidence.silent, evidence.vitals, evidence.notes.placement, evidence.pinged),
  },
  { name: 'leaders', part: 'hook-runner', run: ({ vitals }) => checkMultipleHookRunnerLeaders(vitals) },
  { name: 'instances', run: (evidence) => checkMinimumInstances(evidence, evidence.notes.minimums) },
  { name: 'unknown', run: checkMissingVitals },
  { name: 'ready', run: ({ vitals }) => checkReadiness(vitals) },
  { name: 'clock', run: ({ vitals, vitalsWindowMs }) => checkHostClockSkew(vitals, vitalsWindowMs) },
  {
    name: 'member',
    part: 'store',
    run: (evidence) => checkFailingDatabaseMembers(listServiceVitals(evidence, 'pillar-api')),
  },
  {
    name: 'member',
    part: 'redis',
    run: (evidence) => checkFailingDatabaseMembers(listServiceVitals(evidence, 'pillar-merger')),
  },
];

export const STREAM_CHECKS = {
  provisioned: {
    name: 'provisioned',
    part: 'nats',
    needs: ['streams'],
    run: ({ streams, consumers }) => checkStreamsProvisioned(streams, consumers),
  },
  storing: {
    name: 'storing',
    part: 'nats',
    run: ({ streams, vitals }) => checkStalledStreams(streams, vitals),
  },
  flows: { name: 'failing', run: ({ vitals, backlogs }) => checkFlows(vitals, backlogs) },
  copies: {
    name: 'copies',
    part: 'nats',
    run: (evidence) => checkUnreachableReplicas('NATS server', evidence.streams, evidence.lostHosts),
  },
} satisfies Record<string, RunnableHealthCheck<BusEvidence>>;

const listServiceVitals = ({ vitals }: BusEvidence, service: string) =>
  vitals.filter((report) => report.service === service);
