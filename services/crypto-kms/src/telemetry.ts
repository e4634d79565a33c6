import type { ColonnadeError } from '@colonnade/contracts';
import { type KeyVersion, MAX_KEY_USES } from '@colonnade/keyring';
import type { Logger, Metrics } from '@colonnade/service-kit';
import { countOutcomes, type ItemResult } from './batch.ts';
import { MIN_PREPUBLISH_S } from './config.ts';

/** The service's log messages and metrics. */
export type Telemetry = ReturnType<typeof createTelemetry>;

export function createTelemetry(logger: Logger, metrics: Metrics) {
  const requests = metrics.counter('kms_requests_total', 'Requests answered, by endpoint and code.', [
    'endpoint',
    'code',
  ]);
  const durations = metrics.histogram('kms_request_seconds', 'Time to answer a request.', ['endpoint']);
  const items = metrics.counter('kms_items_total', 'Batch items, by endpoint and code.', [
    'endpoint',
    'code',
  ]);
  const lost = metrics.counter('kms_audit_lost_total', 'Audit records dropped at shutdown.', []);
  const unstorable = metrics.counter(
    'kms_audit_unstorable_total',
    'Audit records that cannot be stored, even with retries.',
    [],
  );
  const keyringFailures = metrics.counter(
    'kms_keyring_faults_total',
    'Failed attempts to read or rotate the keyring',
    [],
  );
  const keyEventFailures = metrics.counter(
    'kms_key_events_faults_total',
    'Failed attempts to publish the events of a key',
    [],
  );
  const encryptionsGauge = metrics.gauge(
    'kms_key_encryptions',
    'Upper bound on the number of encryptions with a key, across all replicas. Rotate well before 2^32',
    ['kid'],
  );
  const warnedKids = new Set<string>();
  const taskStateFailures = metrics.counter(
    'kms_task_states_faults_total',
    'Failed attempts to read task states',
    [],
  );
  const pending = metrics.gauge(
    'kms_audit_pending',
    'Audit records that are queued but not yet acknowledged.',
    [],
  );
  const queue = metrics.flow('audit_queue');
  return {
    requestHandled({ endpoint, code, durationMs }: { endpoint: string; code: string; durationMs: number }) {
      requests.inc({ endpoint, code });
      durations.observe({ endpoint }, durationMs / 1000);
      if (code === 'ok') return;
      logger.warn({ endpoint, code, durationMs: Math.round(durationMs) }, 'request refused');
    },
    itemsProcessed(endpoint: string, results: readonly ItemResult<unknown>[]) {
      for (const [code, count] of countOutcomes(results)) {
        items.inc({ endpoint, code }, count);
        if (code !== 'ok') logger.warn({ endpoint, code, count, of: results.length }, 'items refused');
      }
    },
    keyLoaded: (kid: string) => logger.info({ kid }, 'key encryption key loaded'),
    keyRotated: ({ kid, active_from_ms }: KeyVersion) =>
      logger.info({ kid, activeFrom: new Date(active_from_ms).toISOString() }, 'key rotated'),
    minVersionSet: ({ name, version }: { name: string; version: number }) =>
      logger.info({ key: name, version }, 'minimum key version set: older versions are barred'),
    keyDestroyed: ({ kid, erase_after_ms }: KeyVersion) =>
      logger.warn({ kid, eraseAfter: new Date(erase_after_ms ?? 0).toISOString() }, 'key destroyed'),
    keyErasurePostponed: ({ kid, erase_after_ms }: KeyVersion) =>
      logger.warn(
        { kid, eraseAfter: new Date(erase_after_ms ?? 0).toISOString() },
        'the keyring was restored or moved, so the erasure of a destroyed key is postponed',
      ),
    keyUndestroyed: ({ kid }: KeyVersion) => logger.info({ kid }, 'destroyed key restored'),
    keyErased: ({ kid }: KeyVersion) => logger.warn({ kid }, 'key erased'),
    keysUsed(versions: readonly KeyVersion[], warnAt: number) {
      for (const { kid, encryptions, state } of versions) {
        encryptionsGauge.set({ kid }, encryptions);
        if (state !== 'active' || encryptions < warnAt || warnedKids.has(kid)) continue;
        warnedKids.add(kid);
        logger.warn(
          { kid, encryptions, limit: MAX_KEY_USES },
          'the key is approaching its encryption limit: rotate it',
        );
      }
    },
    keysRead: (versions: readonly KeyVersion[]) =>
      logger.info({ versions: versions.map(({ kid, state }) => `${kid} ${state}`) }, 'keyring read'),
    rootKeyAtRisk: (cause: string) => logger.error({ cause }, 'the root key check found a problem'),
    rootKeyCheckSkipped: (error: unknown) =>
      logger.warn({ err: error }, 'the root key check could not read or write the shared state'),
    countKeyringFailure: () => keyringFailures.inc(),
    keyringFailed: (error: Error) => logger.error({ err: error }, 'the keyring cannot be read or rotated'),
    keyEventPublished: (type: string, subject: string) =>
      logger.debug({ type, subject }, 'key event published'),
    countKeyEventFailure: () => keyEventFailures.inc(),
    keyEventFailed: (key: string, error: unknown) =>
      logger.warn({ key, err: error }, 'a key event cannot be published; trying again'),
    countTaskStatesFailure: () => taskStateFailures.inc(),
    taskStatesFailed: (error: unknown) =>
      logger.warn({ err: error }, 'the list of active tasks cannot be read'),
    tokenCleanupFailed: (error: unknown) =>
      logger.warn({ err: error }, 'expired API tokens cannot be deleted'),
    prepublishedTooShort: (seconds: number) =>
      logger.warn(
        { seconds, least: MIN_PREPUBLISH_S },
        'KMS_KEY_PREPUBLISH_S is short: a new key may sign before all verifiers know it',
      ),
    keyMissing: () =>
      logger.warn({}, 'no key encryption key is configured: nothing can be encrypted or decrypted'),
    identityLoaded: (kid: string) => logger.info({ kid }, 'identity key loaded'),
    bootstrapRead({ tokenId, registered }: { tokenId: string; registered: boolean }) {
      if (registered) logger.info({ tokenId }, 'bootstrap API token registered');
      else logger.warn({ tokenId }, 'bootstrap API token was deleted and will not be registered again');
    },
    recordsLost(count: number) {
      lost.inc(count);
      queue.recordDrops(count, 'crypto-kms stopped first');
      logger.error({ count }, 'audit records dropped at shutdown');
    },
    recordUnstorable(error: ColonnadeError) {
      unstorable.inc();
      queue.recordDrops(1, error);
      logger.error({ code: error.code, err: error }, 'audit record cannot be stored');
    },
    recordsPending(count: number) {
      pending.set(count);
      queue.setQueueLength(count);
    },
  };
}
