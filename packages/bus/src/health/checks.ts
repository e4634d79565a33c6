// The checks that need only NATS. `status` runs them too, when pillar-api gives no report.
import type { Evidence } from '@colonnade/contracts';
import type { Survey } from '../inspect.ts';
import { type Backlog, judgeFlows } from './judge-flows.ts';
import { judgeLostFiles } from './judge-lost-files.ts';
import { judgeMembers } from './judge-members.ts';
import { judgeClocks, judgeMinimums, judgeReadiness, judgeUnreported } from './judge-processes.ts';
import { judgeLeaders, judgeServices } from './judge-services.ts';
import { judgeCopies, judgeProvisioned, judgeStoring } from './judge-streams.ts';
import type { Check } from './run-checks.ts';

export { type Check, runChecks } from './run-checks.ts';
export type { Survey };

type BusEvidence = Survey & {
  missing: readonly Evidence[];
  pinged: readonly string[];
  silent: readonly string[];
  backlogs: readonly Backlog[];
  lostHosts?: readonly string[];
};

export const PROCESS_CHECKS: readonly Check<BusEvidence>[] = [
  // This comes first, because the advice for other problems may be to restart.
  { name: 'restart', run: ({ vitals }) => judgeLostFiles(vitals) },
  {
    name: 'service',
    run: (evidence) =>
      judgeServices(evidence.silent, evidence.vitals, evidence.notes.placement, evidence.pinged),
  },
  { name: 'leaders', part: 'hook-runner', run: ({ vitals }) => judgeLeaders(vitals) },
  { name: 'instances', run: (evidence) => judgeMinimums(evidence, evidence.notes.minimums) },
  { name: 'unknown', run: judgeUnreported },
  { name: 'ready', run: ({ vitals }) => judgeReadiness(vitals) },
  { name: 'clock', run: ({ vitals, vitalsWindowMs }) => judgeClocks(vitals, vitalsWindowMs) },
  {
    name: 'member',
    part: 'store',
    run: (evidence) => judgeMembers(listServiceVitals(evidence, 'pillar-api')),
  },
  {
    name: 'member',
    part: 'redis',
    run: (evidence) => judgeMembers(listServiceVitals(evidence, 'pillar-merger')),
  },
];

export const STREAM_CHECKS = {
  provisioned: {
    name: 'provisioned',
    part: 'nats',
    needs: ['streams'],
    run: ({ streams, consumers }) => judgeProvisioned(streams, consumers),
  },
  storing: { name: 'storing', part: 'nats', run: ({ streams, vitals }) => judgeStoring(streams, vitals) },
  flows: { name: 'failing', run: ({ vitals, backlogs }) => judgeFlows(vitals, backlogs) },
  copies: {
    name: 'copies',
    part: 'nats',
    run: (evidence) => judgeCopies('NATS server', evidence.streams, evidence.lostHosts),
  },
} satisfies Record<string, Check<BusEvidence>>;

const listServiceVitals = ({ vitals }: BusEvidence, service: string) =>
  vitals.filter((report) => report.service === service);
