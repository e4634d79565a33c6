// The two sign-ins that need neither a bootstrap token nor the issuer.
import { ColonnadeError, DOCTOR_RULE, ROOT_KEY_RULE, type zTokenCreated } from '@colonnade/contracts';
import { proveKey } from '@colonnade/identity';
import type { z } from 'zod';
import { doctorKeyOf } from './config/sign-in.ts';
import { type Installation, isRetiring } from './installation.ts';
import { openRootKeys } from './root-key/keys.ts';
import { callApi, findApi } from './servers/http.ts';
import { messageOf } from './text.ts';

async function signIn(site: Installation, api: string, rule: string, secret: Uint8Array) {
  const body = { ci: rule, token: await proveKey(secret, rule, site.url) };
  return await callApi<z.infer<typeof zTokenCreated>>({ ...site, apiToken: null }, `${api}/sign-in`, body);
}

/**
 * The installation for calls that only read, and that nobody attends.
 * @throws ColonnadeError of the API, `misconfigured`, `unavailable`
 */
export async function asDoctor(site: Installation, api: string): Promise<Installation> {
  if (!isRetiring(site)) return site;
  const { token } = await signIn(site, api, DOCTOR_RULE, doctorKeyOf(site.secrets)).catch((thrown) => {
    throw new ColonnadeError('unavailable', `doctor-key does not sign in: ${messageOf(thrown)}`);
  });
  return { ...site, apiToken: token };
}

/**
 * Signs in as an admin with the root key, which stays on this machine.
 * @param api by default, the first host that answers
 * @throws ColonnadeError of the API, `misconfigured`, `unavailable`
 */
export async function signInWithRootKey(site: Installation, api?: string) {
  if (!isRetiring(site))
    throw new ColonnadeError(
      'misconfigured',
      `the description has no retire_bootstrap_token: use ${site.secrets.path('admin-token')}, or replace it with --renew admin-token`,
    );
  const url = api ?? (await findApi(site));
  const withKey = (key: string) => signIn(site, url, ROOT_KEY_RULE, Buffer.from(key, 'base64'));
  const { key, oldKey } = openRootKeys(site);
  // During a change of the root key, the services may not know the new one yet.
  return await withKey(key).catch((thrown) =>
    oldKey === undefined ? Promise.reject(thrown) : withKey(oldKey),
  );
}
