import type { Bus, Route } from '@colonnade/bus';
import { IDENTITY_KEY, type PublicJwk, TASK_STATES_STREAM } from '@colonnade/contracts';
import { createTaskView, type TaskView } from '@colonnade/identity';
import type { KekProvider, KmsState } from '@colonnade/keyring';
import { type Keyring, openKeyring } from '@colonnade/keyring';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { AuditTrail } from '../audit-trail.ts';
import type { KmsConfig } from '../config.ts';
import type { GrantGuard } from '../grants.ts';
import type { ConfiguredRootKeys } from '../keyring/configured-keys.ts';
import type { Mac } from '../mac-key.ts';
import type { Revocations } from '../spent-tokens.ts';
import type { Telemetry } from '../telemetry.ts';
import { deliveryRoutes } from './deliveries.ts';
import { type HostKeys, openHostKeys } from './host-keys.ts';
import { openForWorkloadRoute, workloadRoutes } from './routes.ts';
import { loadRsaKey } from './rsa-keys.ts';
import { createSigningKeys, type SigningKey } from './signing-keys.ts';
import {
  createWorkloadTokens,
  openPendingEnrollments,
  type PendingEnrollments,
  type WorkloadTokens,
} from './tokens.ts';

type WorkloadState = {
  keyring: Keyring | undefined;
  enrollments: PendingEnrollments;
  hostKeys: HostKeys;
  rsaKeys: readonly SigningKey[];
};

/**
 * Opens the keyring's identity key. It is a separate key so that a KEK shared with an old installation can't be used to
 * sign.
 * @throws ColonnadeError `misconfigured`
 */
export async function openWorkloadState(
  config: KmsConfig,
  { root, oldRoot }: ConfiguredRootKeys,
  state: KmsState,
  dateGuard: DateGuard,
): Promise<WorkloadState> {
  const prepublishMs = config.keyPrepublishS * 1000;
  const keyring =
    root === undefined
      ? undefined
      : await openKeyring({ state, name: IDENTITY_KEY, root, oldRoot, prepublishMs });
  const enrollments = await openPendingEnrollments(state, Date.now, dateGuard);
  const rsaKeys = await Promise.all((config.identityRsaKeyFiles ?? []).map(loadRsaKey));
  return { keyring, rsaKeys, enrollments, hostKeys: openHostKeys(state, enrollments) };
}

export type Workloads = {
  tasks: TaskView;
  routes: readonly Route[];
  tokens: WorkloadTokens;
  hostKeys: HostKeys;
  jwks(): Promise<PublicJwk[]>;
};

/** Assembles the workload side of the service: its routes, and the public keys that verifiers need. */
export function createWorkloads(
  config: KmsConfig,
  state: WorkloadState,
  deps: {
    bus: Pick<Bus, 'readEntries'>;
    keys: KekProvider;
    mac: Mac;
    revocations: Revocations;
    guard: GrantGuard;
    rateLimiter: RateLimiter;
    trail: AuditTrail;
    telemetry: Telemetry;
    nowS: () => number;
  },
): Workloads {
  const { bus, revocations, nowS, telemetry } = deps;
  const signingKeys = createSigningKeys(state.keyring, Date.now, state.rsaKeys);
  const tokens = createWorkloadTokens({
    keys: signingKeys,
    issuer: config.identityIssuer,
    revocations,
    nowS,
  });
  const tasks = createTaskView({
    read: (afterSeq) => bus.readEntries(TASK_STATES_STREAM, afterSeq),
    onError(error) {
      telemetry.countTaskStatesFailure();
      telemetry.taskStatesFailed(error);
    },
  });
  const { enrollments, hostKeys } = state;
  const audiences = config.identityAudiences ?? [];
  return {
    routes: [
      ...workloadRoutes({ ...deps, tokens, enrollments, hostKeys, tasks, audiences }),
      ...deliveryRoutes({ ...deps, tokens, signingKeys, tasks, audiences }),
      openForWorkloadRoute({ ...deps, tokens, tasks }),
    ],
    tokens,
    hostKeys,
    jwks: () => signingKeys.jwks(),
    tasks,
  };
}
