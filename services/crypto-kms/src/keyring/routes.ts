import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  kmsDestroyKey,
  kmsListKeys,
  kmsRotateKey,
  kmsSetMinVersion,
  kmsUndestroyKey,
} from '@colonnade/contracts';
import type { Keyring } from '@colonnade/keyring';
import { formatVersionRef } from '@colonnade/keyring';
import { runAuditedChange } from '../audit-trail.ts';
import type { GrantGuard } from '../grants.ts';
import type { Telemetry } from '../telemetry.ts';

/** The endpoints that act on a single key version. */
type VersionEndpoint = typeof kmsSetMinVersion | typeof kmsDestroyKey | typeof kmsUndestroyKey;

/**
 * Routes for managing the keyring. They expose names, versions and times, but never key material.
 * @param keyrings empty if there is no root key
 */
export function keyRoutes(
  keyrings: readonly Keyring[],
  guard: GrantGuard,
  telemetry: Telemetry,
  undoMs: number,
): BusRoute[] {
  const changeVersion = <T>(
    endpoint: VersionEndpoint,
    message: { grant: string; name: string; version: number },
    call: CallContext,
    work: (keyring: Keyring) => Promise<T>,
  ) => {
    const { name, version } = message;
    const subresource = endpoint.grant.slice('key.'.length);
    const objectRef = { resource: 'keys', name: formatVersionRef(name, version), subresource };
    return guard({ endpoint, message, call, objectRef }, runAuditedChange<T>, async () =>
      work(requireKeyring(keyrings, name)),
    );
  };
  return [
    createBusRoute(kmsListKeys, async () => {
      for (const keyring of keyrings) await keyring.refresh();
      const keys = keyrings.map((keyring) => {
        return { name: keyring.name, min_version: keyring.minVersion(), versions: [...keyring.versions()] };
      });
      return { keys };
    }),
    createBusRoute(kmsRotateKey, (message, call) => {
      const { name } = message;
      const objectRef = { resource: 'keys', name, subresource: 'rotate' };
      return guard({ endpoint: kmsRotateKey, message, call, objectRef }, runAuditedChange, async () => {
        const version = await requireKeyring(keyrings, name).rotate();
        telemetry.keyRotated(version);
        return { version };
      });
    }),
    createBusRoute(kmsSetMinVersion, (request, call) =>
      changeVersion(kmsSetMinVersion, request, call, async (keyring) => {
        await keyring.setMinVersion(request.version);
        telemetry.minVersionSet(request);
        return {};
      }),
    ),
    createBusRoute(kmsDestroyKey, (request, call) =>
      changeVersion(kmsDestroyKey, request, call, async (keyring) => {
        const version = await keyring.destroy(request.version, undoMs);
        telemetry.keyDestroyed(version);
        return { version };
      }),
    ),
    createBusRoute(kmsUndestroyKey, (request, call) =>
      changeVersion(kmsUndestroyKey, request, call, async (keyring) => {
        const version = await keyring.undestroy(request.version);
        telemetry.keyUndestroyed(version);
        return { version };
      }),
    ),
  ];
}

/** @throws ColonnadeError `conflict` (no keyring), `not_found` */
function requireKeyring(keyrings: readonly Keyring[], name: string): Keyring {
  if (keyrings.length === 0)
    throw new ColonnadeError('conflict', 'there is no keyring: start crypto-kms with KMS_ROOT_KEY_FILE');
  const keyring = keyrings.find((candidate) => candidate.name === name);
  if (keyring === undefined)
    throw new ColonnadeError(
      'not_found',
      `there is no such key, only ${keyrings.map(getName).join(' and ')}`,
    );
  return keyring;
}

function getName({ name }: Keyring): string {
  return name;
}
