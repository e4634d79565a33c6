/** The sources that the checks read, and their names in messages. */
export const EVIDENCE_SOURCES = {
  nats: 'NATS',
  vitals: "the services' own reports",
  streams: "NATS's streams",
  store: 'the store',
  exchange: 'the exchange',
  'hook-runner': 'hook-runner',
  'tls-rotator': 'tls-rotator',
} as const;
export type EvidenceSource = keyof typeof EVIDENCE_SOURCES;

/** Waiting for a stream uses up the call's time budget, so the services are not asked either. */
export const STREAM_DEPENDENTS = ['streams', 'hook-runner', 'tls-rotator'] as const;
