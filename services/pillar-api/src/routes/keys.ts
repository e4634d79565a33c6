import { ColonnadeError, kmsSetMinVersion, quantity } from '@colonnade/contracts';
import type { Estate } from '../estate/estate.ts';
import { viewTime } from '../estate/view-fields.ts';
import { cutPage, pageOptions, writeCursor } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import { closeInStep } from '../secrets/rewrap/close-in-step.ts';
import { findKey, type Key, pendingVersion, sealsValues } from '../secrets/rewrap/plan.ts';
import type { Parts } from './parts.ts';
import { viewKeyVersion, viewRewrap } from './views.ts';

/** Routes that manage key versions in crypto-kms. The keys themselves never reach pillar-api. */
export function keyRoutes({ kms, estate, rewrap }: Parts): readonly Route[] {
  return [
    implement('GET /keys', async ({ query, call }) => {
      const keys = await kms.listKeys(call);
      const use = await estate.store.countKeyUse();
      const all = keys.flatMap((key) => key.versions.map((one) => viewKeyVersion(key, one, use)));
      const { rows, next } = cutPage(all, pageOptions(query), idOf);
      return { body: { items: [...rows], next_cursor: writeCursor(next) } };
    }),
    implement('POST /keys/:name/rotate', async ({ principal, params: { name }, call }) => {
      const version = await kms.rotateKey(principal, name, call);
      return { body: viewKeyVersion({ name, min_version: 1 }, version, new Map()) };
    }),
    implement('GET /keys/:name/rewrap', async ({ params: { name }, call }) => {
      return { body: viewRewrap(await rewrap.status(name, call)) };
    }),
    implement('POST /keys/:name/rewrap', async ({ principal, params: { name }, call }) => {
      return { body: viewRewrap(await rewrap.start(name, principal.sub, call)) };
    }),
    implement('POST /keys/:name/min-version', async ({ principal, params, body: { version }, call }) => {
      const readKey = async () => findKey(await kms.listKeys(call), params.name);
      const key = await readKey();
      findVersion(key, version);
      checkBarred(key, version);
      // Sign the grant before the store bars any version, so that a caller who cannot sign one changes nothing.
      const asked = await principal.granted(kmsSetMinVersion, { name: key.name, version });
      const tell = () => kms.setMinVersion(asked, call);
      // No values are encrypted with a signing key, so the store is not involved.
      await (sealsValues(key) ? closeInStep(estate.store, readKey, version, tell) : tell());
      const now = await readKey();
      const use = await estate.store.countKeyUse();
      return { body: { items: now.versions.map((one) => viewKeyVersion(now, one, use)), next_cursor: null } };
    }),
    implement('POST /keys/:name/destroy', async ({ principal, params, body, call }) => {
      const key = findKey(await kms.listKeys(call), params.name);
      const { version, kid } = findVersion(key, body.version);
      const use = await estate.store.countKeyUse();
      if (sealsValues(key)) await checkUnused(estate.store, { version, kid, values: use.get(kid) ?? 0 });
      const ended = await kms.destroyKey(principal, { name: key.name, version }, call);
      return { body: viewKeyVersion(key, ended, use) };
    }),
    implement('POST /keys/:name/undestroy', async ({ principal, params, body, call }) => {
      const key = findKey(await kms.listKeys(call), params.name);
      const { version } = findVersion(key, body.version);
      const kept = await kms.undestroyKey(principal, { name: key.name, version }, call);
      return { body: viewKeyVersion(key, kept, await estate.store.countKeyUse()) };
    }),
  ];
}

/** The paging key, padded so that versions sort numerically. */
function idOf({ name, version }: { name: string; version: number }): string {
  return `${name} ${String(version).padStart(9, '0')}`;
}

/** @throws ColonnadeError `conflict` if this would bar a version that still encrypts or signs */
function checkBarred(key: Key, least: number): void {
  const sealing = key.versions.find(
    ({ version, state }) => version < least && state !== 'retired' && state !== 'destroyed',
  );
  if (sealing === undefined) return;
  const why = `version ${sealing.version} is ${sealing.state}, and cannot be barred`;
  const next = pendingVersion(key, Date.now());
  const when = next && `version ${next.version} becomes active, at ${viewTime(next.active_from_ms)}`;
  throw new ColonnadeError('conflict', when === undefined ? why : `${why} until ${when}`);
}

/** @throws ColonnadeError `conflict` if values are stored under this version, or still could be */
async function checkUnused(
  store: Pick<Estate['store'], 'readClosedKids'>,
  { version, kid, values }: { version: number; kid: string; values: number },
): Promise<void> {
  if (values > 0)
    throw new ColonnadeError('conflict', `${quantity(values, 'value is', 'values are')} stored under ${kid}`);
  if ((await store.readClosedKids()).includes(kid)) return;
  const why = `version ${version} can still decrypt: raise the minimum version above it first`;
  throw new ColonnadeError('conflict', why);
}

function findVersion({ versions }: Key, wanted: number): Key['versions'][number] {
  const found = versions.find(({ version }) => version === wanted);
  if (found === undefined) throw new ColonnadeError('not_found', 'there is no such version of the key');
  return found;
}
