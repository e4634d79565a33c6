import type { HealthPart, HealthReport, PartName } from '@colonnade/contracts';
import type { ViewId } from './views.ts';

type PartDescription = {
  title: string;
  role: string;
  view: ViewId;
  /** The thing that the part's counter counts. */
  unit?: string;
  /** How to add the part, if it is optional: a few words for the diagram, then a sentence and a command for its view. */
  setup?: { hint: string; instructions: string; command: string };
};

export const PART_DESCRIPTIONS: Record<PartName, PartDescription> = {
  masters: {
    title: 'Salt masters',
    role: 'Ask for pillars',
    view: 'masters',
    setup: {
      hint: 'Register a master',
      instructions: 'Register a Salt master. The command saves its credentials and its configuration.',
      command: 'colonnade master create NAME --save DIR',
    },
  },
  exchange: {
    title: 'Exchange',
    role: 'Events for your services',
    view: 'events',
    setup: {
      hint: 'Add it for subscriptions',
      instructions:
        'Your services receive their events from the exchange, a second NATS server. Set "exchange: true" in colonnade.yaml, and run:',
      command: 'colonnade deploy apply',
    },
  },
  store: { title: 'Store', role: 'Holds the estate', view: 'api', unit: 'change' },
  redis: { title: 'Redis', role: 'Carries masters’ requests', view: 'masters' },
  'audit-log': { title: 'Audit log', role: 'Keeps every record', view: 'audit', unit: 'record' },
  'audit-webhook': {
    title: 'Audit webhook',
    role: 'Gets a second copy',
    view: 'audit',
    unit: 'record',
    setup: {
      hint: 'Add --audit-webhook',
      instructions:
        'Describe the receiver in a kubeconfig file. Then set AUDIT_WEBHOOK_CONFIG_FILE for audit-sink, or on one host run:',
      command: 'colonnade start --audit-webhook FILE',
    },
  },
  'crypto-kms': { title: 'crypto-kms', role: 'Encrypts and signs', view: 'keys', unit: 'request' },
  'pillar-api': { title: 'pillar-api', role: 'Serves the HTTP API', view: 'api', unit: 'request' },
  'pillar-merger': { title: 'pillar-merger', role: 'Merges pillars', view: 'masters', unit: 'request' },
  'hook-runner': { title: 'hook-runner', role: 'Runs your hooks', view: 'generations', unit: 'event' },
  'audit-sink': { title: 'audit-sink', role: 'Writes audit records', view: 'audit', unit: 'record' },
  'tls-rotator': {
    title: 'tls-rotator',
    role: 'Rotates certificates',
    view: 'certificates',
    setup: {
      hint: 'Add --kubeconfig',
      instructions:
        'tls-rotator copies renewed certificates into the namespaces and API servers of a Kubernetes cluster. Install it in the cluster from infra/kubernetes/tls-rotator, or on one host run:',
      command: 'colonnade start --kubeconfig FILE',
    },
  },
  nats: { title: 'NATS', role: 'Connects the six services', view: 'nats', unit: 'message' },
};

/** Nothing is known about a part that the report leaves out. */
export function getPartHealth({ parts }: HealthReport, name: PartName): HealthPart {
  return parts?.find((part) => part.name === name) ?? { name, state: 'unknown', problems: [] };
}
