// The background jobs of crypto-kms. See packages/service-kit/README.md for the fields.
import { DAY_MS, toColonnadeError } from '@colonnade/contracts';
import type { LiveTaskCache } from '@colonnade/identity';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { JobTable } from '@colonnade/service-kit/jobs';
import type { TokenRegistry } from './api-tokens.ts';
import { getKeyPollMs, type KmsConfig } from './config.ts';
import type { RootKeyCommandCheck } from './keyring/root-key-check.ts';
import { maintainKey, type RotationOptions } from './keyring/rotation.ts';
import type { Telemetry } from './telemetry.ts';

/**
 * The jobs that every replica runs. They need no lease, because if two replicas make competing changes, the state
 * rejects the second.
 */
export function kmsJobs(tasks: Pick<LiveTaskCache, 'refresh'>, telemetry: Telemetry) {
  return {
    readTaskStates: {
      everyMs: 500,
      run: tasks.refresh,
      countFailure: telemetry.countTaskStatesFailure,
      logFailure: telemetry.taskStatesFailed,
    },
  } satisfies JobTable;
}

/** pillar-api can't delete these entries along with its own, because that takes an admin's grant. */
export function tokenCleanupJobs(
  { tokensKeepDays: days }: KmsConfig,
  {
    tokenRegistry,
    dateGuard,
    isForeign,
  }: { tokenRegistry: TokenRegistry; dateGuard: DateGuard; isForeign(): Promise<boolean> },
  telemetry: Telemetry,
) {
  return {
    deleteOldTokens: {
      everyMs: 3_600_000,
      async run() {
        const nowMs = dateGuard.trustedNowMs();
        if (days !== undefined && nowMs !== undefined && !(await isForeign()))
          await tokenRegistry.removeExpired(nowMs - days * DAY_MS);
      },
      backoff: { firstMs: 1000, maxMs: 600_000 },
      logFailure: telemetry.tokenCleanupFailed,
    },
  } satisfies JobTable;
}

/** The job of a replica that gets its root key from a command. */
export function rootKeyCheckJobs(config: KmsConfig, check: RootKeyCommandCheck, telemetry: Telemetry) {
  return {
    checkRootKey: {
      // Replicas that start together must not try a wrong PIN together.
      everyMs: config.rootKeyCheckS * 1000 * (1 - Math.random() / 2),
      waitsFirst: true,
      run: ({ signal }) => check.run(signal),
      logFailure: telemetry.rootKeyCheckSkipped,
    },
  } satisfies JobTable;
}

export type KeyJobDeps = { name: string; rotation: RotationOptions; publishEvents(): Promise<void> };

/** The jobs for each key of the keyring. */
export function keyJobs(config: KmsConfig, key: KeyJobDeps, telemetry: Telemetry) {
  return {
    maintainKey: {
      // Much shorter than the delay before a new version becomes active.
      everyMs: getKeyPollMs(config),
      waitsFirst: true,
      run: () => maintainKey(key.rotation),
      countFailure: telemetry.countKeyringFailure,
      logFailure: (error) => telemetry.keyringFailed(toColonnadeError(error)),
    },
    publishKeyEvents: {
      everyMs: 1000,
      run: key.publishEvents,
      countFailure: telemetry.countKeyEventFailure,
      logFailure: (error) => telemetry.keyEventFailed(key.name, error),
      logsOnce: true,
    },
  } satisfies JobTable;
}
