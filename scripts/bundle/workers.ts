/** The worker threads that services start. Each gets its own bundle. */
export const WORKERS = {
  'writer-worker': 'packages/estate-store/src/sqlite/writer-worker.ts',
  'schema-worker': 'services/pillar-api/src/schemas/worker.ts',
  'key-worker': 'services/crypto-kms/src/generate/worker.ts',
} as const;
