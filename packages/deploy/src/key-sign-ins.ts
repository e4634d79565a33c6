// Sign-ins with the doctor key and the root key, which need neither a bootstrap token nor the issuer.
import {
  ColonnadeError,
  DOCTOR_RULE_NAME,
  ROOT_KEY_RULE_NAME,
  type zTokenCreated,
} from '@colonnade/contracts';
import { createKeyProofToken } from '@colonnade/identity';
import type { z } from 'zod';
import { ensureDoctorKey } from './config/sign-in.ts';
import { type Installation, isBootstrapTokenRetired } from './installation.ts';
import { loadRootKeys } from './root-key/keys.ts';
import { callApi, findApiUrl } from './servers/http.ts';
import { getErrorMessage } from './text.ts';

async function signIn(site: Installation, api: string, rule: string, secret: Uint8Array) {
  const body = { ci: rule, token: await createKeyProofToken(secret, rule, site.url) };
  return await callApi<z.infer<typeof zTokenCreated>>({ ...site, apiToken: null }, `${api}/sign-in`, body);
}

/**
 * Returns the installation with a token for unattended, read-only calls.
 * @throws ColonnadeError from the API, `misconfigured`, `unavailable`
 */
export async function signInAsDoctor(site: Installation, api: string): Promise<Installation> {
  if (!isBootstrapTokenRetired(site)) return site;
  const { token } = await signIn(site, api, DOCTOR_RULE_NAME, ensureDoctorKey(site.secrets)).catch(
    (error) => {
      throw new ColonnadeError('unavailable', `cannot sign in with doctor-key: ${getErrorMessage(error)}`);
    },
  );
  return { ...site, apiToken: token };
}

/**
 * Signs in as an admin with the root key, which never leaves this machine.
 * @param api defaults to the first host that answers
 * @throws ColonnadeError from the API, `misconfigured`, `unavailable`
 */
export async function signInWithRootKey(site: Installation, api?: string) {
  if (!isBootstrapTokenRetired(site))
    throw new ColonnadeError(
      'misconfigured',
      `colonnade.yaml does not set retire_bootstrap_token: use ${site.secrets.path('admin-token')}, or replace it with --renew admin-token`,
    );
  const url = api ?? (await findApiUrl(site));
  const signInWithKey = (key: string) => signIn(site, url, ROOT_KEY_RULE_NAME, Buffer.from(key, 'base64'));
  const { key, oldKey } = loadRootKeys(site);
  // During a root key rotation, the services may not know the new key yet.
  return await signInWithKey(key).catch((error) =>
    oldKey === undefined ? Promise.reject(error) : signInWithKey(oldKey),
  );
}
