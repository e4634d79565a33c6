import { ColonnadeError, formatQuantity, kmsSetMinVersion, toIsoTime } from '@colonnade/contracts';
import type { Estate } from '../estate/estate.ts';
import { encodeCursor, parsePageOptions, slicePage } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import { assertGenerationsCanSpare } from '../policies/served.ts';
import {
  findPendingVersion,
  isEncryptionKey,
  type KmsKey,
  listBarredKids,
  requireKmsKey,
} from '../secrets/rewrap/key-versions.ts';
import { setMinKeyVersion } from '../secrets/rewrap/min-key-version.ts';
import type { RouteDeps } from './deps.ts';
import { toKeyVersionView, toRewrapView } from './views.ts';

/** Routes that manage key versions in crypto-kms. The keys themselves never reach pillar-api. */
export function keyRoutes({ kms, estate, rewrap, bus }: RouteDeps): readonly Route[] {
  return [
    implement('GET /keys', async ({ query, call }) => {
      const keys = await kms.listKeys(call);
      const usage = await estate.store.countKeyUse();
      const views = keys.flatMap((key) =>
        key.versions.map((keyVersion) => toKeyVersionView(key, keyVersion, usage)),
      );
      const { rows, next } = slicePage(views, parsePageOptions(query), toSortKey);
      return { body: { items: [...rows], next_cursor: encodeCursor(next) } };
    }),
    implement('POST /keys/:name/rotate', async ({ principal, params: { name }, call }) => {
      const version = await kms.rotateKey(principal, name, call);
      return { body: toKeyVersionView({ name, min_version: 1 }, version, new Map()) };
    }),
    implement('GET /keys/:name/rewrap', async ({ params: { name }, call }) => {
      return { body: toRewrapView(await rewrap.status(name, call)) };
    }),
    implement('POST /keys/:name/rewrap', async ({ principal, params: { name }, call }) => {
      return { body: toRewrapView(await rewrap.start(name, principal.sub, call)) };
    }),
    implement('POST /keys/:name/min-version', async ({ principal, params, body: { version }, call }) => {
      const readKey = async () => requireKmsKey(await kms.listKeys(call), params.name);
      const key = await readKey();
      requireKeyVersion(key, version);
      assertCanRaiseMinVersion(key, version);
      // Sign the grant before the store bars any version, so that a caller who cannot sign one changes nothing.
      const request = await principal.withGrant(kmsSetMinVersion, { name: key.name, version });
      if (isEncryptionKey(key) && version > key.min_version) {
        const kids = [...listBarredKids(key, version)];
        const stored = await estate.store.countKeyUse();
        // Before a rewrap, the store refuses with better advice.
        if (!kids.some((kid) => stored.get(kid))) await assertGenerationsCanSpare(estate.store, bus, kids);
      }
      const updateKms = () => kms.setMinVersion(request, call);
      // No values are encrypted with a signing key, so the store is not involved.
      await (isEncryptionKey(key)
        ? setMinKeyVersion(estate.store, readKey, version, updateKms)
        : updateKms());
      const updatedKey = await readKey();
      const usage = await estate.store.countKeyUse();
      return {
        body: {
          items: updatedKey.versions.map((keyVersion) => toKeyVersionView(updatedKey, keyVersion, usage)),
          next_cursor: null,
        },
      };
    }),
    implement('POST /keys/:name/destroy', async ({ principal, params, body, call }) => {
      const key = requireKmsKey(await kms.listKeys(call), params.name);
      const { version, kid } = requireKeyVersion(key, body.version);
      const usage = await estate.store.countKeyUse();
      if (isEncryptionKey(key))
        await assertVersionUnused(estate.store, { version, kid, values: usage.get(kid) ?? 0 });
      const destroyed = await kms.destroyKey(principal, { name: key.name, version }, call);
      return { body: toKeyVersionView(key, destroyed, usage) };
    }),
    implement('POST /keys/:name/undestroy', async ({ principal, params, body, call }) => {
      const key = requireKmsKey(await kms.listKeys(call), params.name);
      const { version } = requireKeyVersion(key, body.version);
      const restored = await kms.undestroyKey(principal, { name: key.name, version }, call);
      return { body: toKeyVersionView(key, restored, await estate.store.countKeyUse()) };
    }),
  ];
}

/** The paging key, padded so that versions sort numerically. */
function toSortKey({ name, version }: { name: string; version: number }): string {
  return `${name} ${String(version).padStart(9, '0')}`;
}

/** @throws ColonnadeError `conflict` if this would bar a version that still encrypts or signs */
function assertCanRaiseMinVersion(key: KmsKey, minVersion: number): void {
  const activeVersion = key.versions.find(
    ({ version, state }) => version < minVersion && state !== 'retired' && state !== 'destroyed',
  );
  if (activeVersion === undefined) return;
  const reason = `version ${activeVersion.version} is ${activeVersion.state}, and cannot be barred`;
  const next = findPendingVersion(key, Date.now());
  const activation = next && `version ${next.version} becomes active, at ${toIsoTime(next.active_from_ms)}`;
  throw new ColonnadeError('conflict', activation === undefined ? reason : `${reason} until ${activation}`);
}

/** @throws ColonnadeError `conflict` if values are stored under this version, or still could be */
async function assertVersionUnused(
  store: Pick<Estate['store'], 'readClosedKids'>,
  { version, kid, values }: { version: number; kid: string; values: number },
): Promise<void> {
  if (values > 0)
    throw new ColonnadeError(
      'conflict',
      `${formatQuantity(values, 'value is', 'values are')} stored under ${kid}: rotate the key if this version is active, and run "colonnade key rewrap" first`,
    );
  if ((await store.readClosedKids()).includes(kid)) return;
  const reason = `version ${version} can still decrypt: raise the minimum version above it first`;
  throw new ColonnadeError('conflict', reason);
}

function requireKeyVersion({ versions }: KmsKey, versionNumber: number): KmsKey['versions'][number] {
  const match = versions.find(({ version }) => version === versionNumber);
  if (match === undefined) throw new ColonnadeError('not_found', 'there is no such version of the key');
  return match;
}
