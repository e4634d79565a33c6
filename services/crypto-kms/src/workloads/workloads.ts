import type { Bus, BusRoute } from '@colonnade/bus';
import { IDENTITY_KEY_NAME, type PublicJwk, TASK_STATES_STREAM, type Teams } from '@colonnade/contracts';
import { createLiveTaskCache, type LiveTaskCache } from '@colonnade/identity';
import type { KekProvider, KmsStateStore } from '@colonnade/keyring';
import { type Keyring, openKeyring } from '@colonnade/keyring';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { AuditTrail } from '../audit-trail.ts';
import type { KmsConfig } from '../config.ts';
import type { GrantGuard } from '../grants.ts';
import type { ConfiguredRootKeys } from '../keyring/configured-keys.ts';
import type { Mac } from '../mac-key.ts';
import type { RevocationStore } from '../spent-tokens.ts';
import type { Telemetry } from '../telemetry.ts';
import { taskTokenDeliveryRoutes } from './deliveries.ts';
import { type EnrolledServiceRegistry, openEnrolledServiceRegistry } from './enrolled-services.ts';
import { type HostKeyRegistry, openHostKeyRegistry } from './host-keys.ts';
import { decryptForWorkloadRoute, workloadRoutes } from './routes.ts';
import { loadRsaKey } from './rsa-keys.ts';
import { openServiceReaderRegistry, type ServiceReaderRegistry } from './service-readers.ts';
import { createSigningKeyProvider, type SigningKey } from './signing-keys.ts';
import {
  createWorkloadTokenService,
  openPendingEnrollmentStore,
  type PendingEnrollmentStore,
  type WorkloadTokenService,
} from './tokens.ts';

type WorkloadState = {
  keyring: Keyring | undefined;
  enrollments: PendingEnrollmentStore;
  enrolledServices: EnrolledServiceRegistry;
  hostKeys: HostKeyRegistry;
  serviceReaders: ServiceReaderRegistry;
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
  state: KmsStateStore,
  dateGuard: DateGuard,
  teams: Teams | undefined,
): Promise<WorkloadState> {
  const prepublishMs = config.keyPrepublishS * 1000;
  const keyring =
    root === undefined
      ? undefined
      : await openKeyring({ state, name: IDENTITY_KEY_NAME, root, oldRoot, prepublishMs });
  const enrollments = await openPendingEnrollmentStore(state, Date.now, dateGuard);
  const rsaKeys = await Promise.all((config.identityRsaKeyFiles ?? []).map(loadRsaKey));
  const hostKeys = openHostKeyRegistry(state, enrollments);
  const enrolledServices = openEnrolledServiceRegistry(state);
  const serviceReaders = openServiceReaderRegistry(state, teams);
  return { keyring, rsaKeys, enrollments, hostKeys, enrolledServices, serviceReaders };
}

export type WorkloadIdentityService = {
  tasks: LiveTaskCache;
  routes: readonly BusRoute[];
  tokens: WorkloadTokenService;
  jwks(): Promise<PublicJwk[]>;
};

/** Assembles the workload side of the service: its routes, and the public keys that verifiers need. */
export function createWorkloadIdentityService(
  config: KmsConfig,
  state: WorkloadState,
  deps: {
    bus: Pick<Bus, 'readEntries'>;
    keys: KekProvider;
    mac: Mac;
    revocations: RevocationStore;
    guard: GrantGuard;
    rateLimiter: RateLimiter;
    trail: AuditTrail;
    telemetry: Telemetry;
    nowS: () => number;
  },
): WorkloadIdentityService {
  const { bus, revocations, nowS, telemetry } = deps;
  const signingKeys = createSigningKeyProvider(state.keyring, Date.now, state.rsaKeys);
  const tokens = createWorkloadTokenService({
    keys: signingKeys,
    issuer: config.identityIssuer,
    revocations,
    nowS,
  });
  const tasks = createLiveTaskCache({
    read: (afterSeq) => bus.readEntries(TASK_STATES_STREAM, afterSeq),
    onError(error) {
      telemetry.countTaskStatesFailure();
      telemetry.taskStatesFailed(error);
    },
  });
  const audiences = config.identityAudiences ?? [];
  return {
    routes: [
      ...workloadRoutes({ ...deps, ...state, tokens, tasks, audiences }),
      ...taskTokenDeliveryRoutes({ ...deps, tokens, signingKeys, tasks, audiences }),
      decryptForWorkloadRoute({ ...deps, tokens, tasks, serviceReaders: state.serviceReaders }),
    ],
    tokens,
    jwks: () => signingKeys.jwks(),
    tasks,
  };
}
