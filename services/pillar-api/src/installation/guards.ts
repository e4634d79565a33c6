// Holds back pillar-api's work while its store, the keyring and the streams don't belong together.
import type { Bus, BusRoute } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  type Endpoint,
  encode,
  type InstallationFault,
  kmsCheckDecryptable,
  kmsDecryptForWorkload,
  kmsDeliverTaskToken,
  kmsGetSecretValueTypes,
  kmsHasBootstrapToken,
  kmsJwks,
  kmsListAuthorities,
  kmsListKeys,
  kmsMac,
  kmsRenewWorkloadToken,
  kmsRevealSecret,
  kmsRotateKey,
  kmsSignIn,
  kmsSignInWithHostKey,
  kmsTradeTokenForSignIn,
  kmsVerifySuppliedCiphertext,
  zExpectedKeyring,
} from '@colonnade/contracts';
import { toRefusal } from './compare.ts';
import type { InstallationMonitor } from './monitor.ts';

/**
 * Every other request to crypto-kms needs the store's own keyring, or its result would be useless or harmful once the
 * real data is back.
 */
const WORKS_WITH_ANY_KEYRING: ReadonlySet<Endpoint> = new Set<Endpoint>([
  // These only read.
  kmsCheckDecryptable,
  kmsDecryptForWorkload,
  kmsGetSecretValueTypes,
  kmsHasBootstrapToken,
  kmsJwks,
  kmsListAuthorities,
  kmsListKeys,
  kmsMac,
  kmsRevealSecret,
  kmsVerifySuppliedCiphertext,
  // These trade a credential that the keyring accepts for a short-lived one, and an operator needs to sign in to recover.
  kmsDeliverTaskToken,
  kmsRenewWorkloadToken,
  kmsSignIn,
  kmsSignInWithHostKey,
  kmsTradeTokenForSignIn,
]);

const needsOwnKeyring = (endpoint: Endpoint): boolean =>
  endpoint.server === 'crypto-kms' && !WORKS_WITH_ANY_KEYRING.has(endpoint);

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
      const isGuarded = needsOwnKeyring(endpoint) && call.expectedKeyring === undefined;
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

/** Returns the key that `guardBus` makes crypto-kms prove it has, if any. */
export function getExpectedKid(monitor: InstallationMonitor, call: CallContext): string | undefined {
  const { installation, key } = monitor.getStoreMark() ?? {};
  return installation !== undefined && call.expectedKeyring === undefined ? key?.kid : undefined;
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
