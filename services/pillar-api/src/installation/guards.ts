// Holds back pillar-api's work while its store, the keyring and the streams don't belong together.
import type { Bus, BusRoute } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  type Endpoint,
  type ErrorCode,
  encode,
  type InstallationFault,
  kmsChangeSecretFields,
  kmsCreateAuthority,
  kmsCreateEnrollment,
  kmsDestroyKey,
  kmsIssueMasterToken,
  kmsResealMovedSecrets,
  kmsRevealSecret,
  kmsRewrap,
  kmsRotateAuthority,
  kmsRotateKey,
  kmsSeal,
  kmsSetMinVersion,
  zExpectedKeyring,
} from '@colonnade/contracts';
import type { InstallationMonitor } from './monitor.ts';

/** The requests whose results would be useless or harmful once the real data is back. */
const NEEDS_OWN_KEYRING: ReadonlySet<Endpoint> = new Set<Endpoint>([
  kmsSeal,
  kmsChangeSecretFields,
  kmsResealMovedSecrets,
  kmsRewrap,
  kmsRotateKey,
  kmsSetMinVersion,
  kmsDestroyKey,
  kmsCreateAuthority,
  kmsRotateAuthority,
  kmsIssueMasterToken,
  kmsCreateEnrollment,
]);

function toRefusal(code: ErrorCode, { detail }: InstallationFault): ColonnadeError {
  return new ColonnadeError(code, detail, { reason: 'installation_mismatch' });
}

/** Returns a bus that uses neither a foreign keyring nor foreign streams. */
export function guardBus(bus: Bus, monitor: InstallationMonitor): Bus {
  const guard =
    <Args extends unknown[], Result>(use: (...args: Args) => Promise<Result>, allowedPlace?: string) =>
    async (...args: Args): Promise<Result> => {
      const fault = await monitor.findStreamsFault();
      if (fault !== undefined && fault.place !== allowedPlace) throw toRefusal('bus_unavailable', fault);
      return await use(...args);
    };
  return {
    ...bus,
    async request(endpoint, message, call) {
      const isGuarded = NEEDS_OWN_KEYRING.has(endpoint) && call.expectedKeyring === undefined;
      try {
        const reply = await bus.request(
          endpoint,
          message,
          isGuarded ? await expectKeyring(monitor, call) : call,
        );
        // From now on, a copy of the keyring without the new version is outdated.
        if (endpoint.subject === kmsRotateKey.subject) await monitor.check({ refresh: true });
        return reply;
      } catch (error) {
        throw endpoint.subject === kmsRevealSecret.subject
          ? explainFailedReveal(error, monitor.getFault())
          : error;
      }
    },
    publishBatch: async (...args) => !(await monitor.findStreamsFault()) && (await bus.publishBatch(...args)),
    publishDurable: guard(bus.publishDurable),
    putEntry: guard(bus.putEntry),
    readStream: guard(bus.readStream),
    // An import into a new store needs the bounds for its subscriptions.
    readStreamBounds: guard(bus.readStreamBounds, 'store'),
    trimStream: guard(bus.trimStream),
  };
}

/** The crypto-kms that gets the request does the comparing, because it may have restarted since the last check. */
async function expectKeyring(monitor: InstallationMonitor, call: CallContext): Promise<CallContext> {
  if (monitor.getStoreMark()?.installation === undefined || monitor.getFault()?.place === 'store') {
    // The check gives up sooner than the request would, so wait for a slow crypto-kms first.
    const keyring = await monitor.describeKeyring({}, call).catch(() => undefined);
    if (keyring !== undefined) await monitor.check();
  }
  const { installation, key } = monitor.getStoreMark() ?? {};
  const fault = monitor.getFault();
  // crypto-kms would accept a foreign store that has the same KEK.
  if (installation !== undefined && fault?.place !== 'store')
    return {
      ...call,
      expectedKeyring: Buffer.from(encode(zExpectedKeyring, { installation, ...(key && { key }) })).toString(
        'base64url',
      ),
    };
  if (fault !== undefined) throw toRefusal('conflict', fault);
  return call;
}

function explainFailedReveal(error: unknown, fault: InstallationFault | undefined): unknown {
  if (fault?.place !== 'keyring' || !(error instanceof ColonnadeError) || error.code !== 'decrypt_failed')
    return error;
  return toRefusal(error.code, { ...fault, detail: `${fault.title}. ${fault.detail}` });
}

/** Keeps other services from acting on a store that doesn't belong with their streams. */
export function guardBusRoute(route: BusRoute, monitor: InstallationMonitor): BusRoute {
  return {
    ...route,
    async handle(message, call) {
      const fault = await monitor.findStreamsFault();
      if (fault !== undefined) throw toRefusal('unavailable', fault);
      return await route.handle(message, call);
    },
  };
}
