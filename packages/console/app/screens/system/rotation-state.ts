import type { IngressTlsReport } from '@colonnade/contracts';
import type { BadgeStatus } from './tone.ts';

const PHASES: Record<string, BadgeStatus> = {
  Pending: { tone: 'idle', text: 'Pending' },
  Waiting: { tone: 'idle', text: 'Waiting' },
  Writing: { tone: 'busy', text: 'Writing the CA' },
  Stopping: { tone: 'busy', text: 'Stopping' },
  Starting: { tone: 'busy', text: 'Starting' },
  Reloading: { tone: 'busy', text: 'Reloading' },
  Done: { tone: 'working', text: 'Done' },
  RollingBack: { tone: 'warning', text: 'Rolling back' },
  RolledBack: { tone: 'warning', text: 'Rolled back' },
  Failed: { tone: 'failing', text: 'Failed' },
  Unreachable: { tone: 'down', text: 'Unreachable' },
};

/** Sums up an IngressTLS. A status that describes an earlier spec proves nothing about the current one. */
export function getTlsRotationStatus(rotation: IngressTlsReport): BadgeStatus {
  const findCondition = (conditionType: string) =>
    rotation.conditions.find(({ type }) => type === conditionType);
  const ready = findCondition('Ready');
  const degraded = findCondition('Degraded');
  if (degraded?.status === 'True') return { tone: 'warning', text: `Needs attention: ${degraded.reason}` };
  if (rotation.paused) return { tone: 'idle', text: 'Paused' };
  if (
    ready === undefined ||
    ready.status === 'Unknown' ||
    rotation.observed_generation !== rotation.generation
  )
    return { tone: 'unknown', text: 'Not checked yet' };
  if (ready.status === 'True') return { tone: 'working', text: 'Up to date' };
  if (ready.reason === 'SourceNotYetValid')
    return { tone: 'idle', text: 'Waiting for the certificate to become valid' };
  return { tone: 'busy', text: 'In progress' };
}

export function getNodeRotationStatus({ phase }: IngressTlsReport['nodes'][number]): BadgeStatus {
  return PHASES[phase] ?? { tone: 'unknown', text: phase };
}

export function listUnfinishedRotations(rotations: readonly IngressTlsReport[] = []): IngressTlsReport[] {
  return rotations.filter((rotation) => getTlsRotationStatus(rotation).tone === 'busy');
}
