import { type Route, route } from '@colonnade/bus';
import {
  type Call,
  ColonnadeError,
  kmsDestroyKey,
  kmsListKeys,
  kmsRotateKey,
  kmsSetMinVersion,
  kmsUndestroyKey,
} from '@colonnade/contracts';
import type { Keyring } from '@colonnade/keyring';
import { versionRef } from '@colonnade/keyring';
import { auditedChange } from '../audit-trail.ts';
import type { GrantGuard } from '../grants.ts';
import type { Telemetry } from '../telemetry.ts';

/** The endpoints that act on a single key version. */
type Decision = typeof kmsSetMinVersion | typeof kmsDestroyKey | typeof kmsUndestroyKey;

/**
 * Routes for managing the keyring. They expose names, versions and times, but never key material.
 * @param keyrings empty if there is no root key
 */
export function keyRoutes(
  keyrings: readonly Keyring[],
  guard: GrantGuard,
  telemetry: Telemetry,
  undoMs: number,
): Route[] {
  const decide = <T>(
    endpoint: Decision,
    message: { grant: string; name: string; version: number },
    call: Call,
    work: (keyring: Keyring) => Promise<T>,
  ) => {
    const { name, version } = message;
    const subresource = endpoint.grant.slice('key.'.length);
    const objectRef = { resource: 'keys', name: versionRef(name, version), subresource };
    return guard({ endpoint, message, call, objectRef }, auditedChange<T>, async () =>
      work(requireKeyring(keyrings, name)),
    );
  };
  return [
    route(kmsListKeys, async () => {
      for (const keyring of keyrings) await keyring.refresh();
      const keys = keyrings.map((one) => {
        return { name: one.name, min_version: one.minVersion(), versions: [...one.versions()] };
      });
      return { keys };
    }),
    route(kmsRotateKey, (message, call) => {
      const { name } = message;
      const objectRef = { resource: 'keys', name, subresource: 'rotate' };
      return guard({ endpoint: kmsRotateKey, message, call, objectRef }, auditedChange, async () => {
        const version = await requireKeyring(keyrings, name).rotate();
        telemetry.keyRotated(version);
        return { version };
      });
    }),
    route(kmsSetMinVersion, (asked, call) =>
      decide(kmsSetMinVersion, asked, call, async (key) => {
        await key.setMinVersion(asked.version);
        telemetry.minVersionSet(asked);
        return {};
      }),
    ),
    route(kmsDestroyKey, (asked, call) =>
      decide(kmsDestroyKey, asked, call, async (key) => {
        const version = await key.destroy(asked.version, undoMs);
        telemetry.keyDestroyed(version);
        return { version };
      }),
    ),
    route(kmsUndestroyKey, (asked, call) =>
      decide(kmsUndestroyKey, asked, call, async (key) => {
        const version = await key.undestroy(asked.version);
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
  const found = keyrings.find((one) => one.name === name);
  if (found === undefined)
    throw new ColonnadeError('not_found', `there is no such key, only ${keyrings.map(nameOf).join(' and ')}`);
  return found;
}

function nameOf({ name }: Keyring): string {
  return name;
}
