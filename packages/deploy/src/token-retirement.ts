// Retires the bootstrap token when `sign_in.retire_bootstrap_token` is set. The services do their part when they start.
import { ColonnadeError, type zWhoami } from '@colonnade/contracts';
import type { z } from 'zod';
import { parseSignInIfBootstrapRetired } from './config/sign-in.ts';
import type { InstalledInstance } from './hosts/installed.ts';
import { type Installation, isBootstrapTokenRetired } from './installation.ts';
import { callApi, findApiUrl } from './servers/http.ts';
import { getErrorMessage } from './text.ts';

const ADMIN_TOKEN_FILE = 'admin-token';

/**
 * Checks that a run would neither lock people out nor bring the bootstrap token back by accident. Changes nothing.
 * @param installed the state of the hosts; if undefined, only the `secrets` folder is consulted
 * @throws ColonnadeError `misconfigured`
 */
export async function checkBootstrapTokenRetirement(
  site: Installation,
  renewed: readonly string[],
  installed?: readonly InstalledInstance[],
): Promise<void> {
  const { secrets } = site;
  const hasBegun = hasRetired(site, installed);
  if (!isBootstrapTokenRetired(site)) {
    if (!hasBegun || renewed.includes(ADMIN_TOKEN_FILE)) return;
    throw createRefusal(
      'the bootstrap token is retired. Put "retire_bootstrap_token: true" back into sign_in, or add --renew admin-token for a new one',
    );
  }
  if (renewed.includes(ADMIN_TOKEN_FILE))
    throw createRefusal('with retire_bootstrap_token, there is no admin-token: run "colonnade deploy login"');
  // After an interruption, the API may be down until this run finishes.
  if (hasBegun) return;
  if (installed?.some(({ files }) => 'bootstrap-token' in files) ?? secrets.has(ADMIN_TOKEN_FILE))
    await requireAdminPerson(site);
}

/**
 * Checks that a restore would not bring the bootstrap token back. Needs no sign-in, and changes nothing.
 * @param installed see `checkBootstrapTokenRetirement`
 * @throws ColonnadeError `misconfigured`
 */
export function assertBootstrapTokenStaysRetired(
  site: Installation,
  installed?: readonly InstalledInstance[],
): void {
  if (isBootstrapTokenRetired(site) || !hasRetired(site, installed)) return;
  throw createRefusal(
    'the bootstrap token is retired. Put "retire_bootstrap_token: true" back into sign_in. After the restore, --renew admin-token can make a new one',
  );
}

function hasRetired({ secrets }: Installation, installed: readonly InstalledInstance[] | undefined): boolean {
  if (installed === undefined) return secrets.has('root-key.pub') && !secrets.has(ADMIN_TOKEN_FILE);
  return installed.some(({ files }) => parseSignInIfBootstrapRetired(files['sign-in']) !== undefined);
}

const createRefusal = (reason: string) =>
  new ColonnadeError('misconfigured', `nothing was changed: ${reason}`);

async function requireAdminPerson(site: Installation): Promise<void> {
  try {
    const { sub, identity, roles } = await callApi<z.infer<typeof zWhoami>>(
      site,
      `${await findApiUrl(site)}/whoami`,
    );
    if (identity?.kind !== 'person') throw new Error(`${sub} is not a person: run "colonnade login"`);
    if (!roles.includes('admin')) throw new Error(`${sub} is not an admin`);
  } catch (error) {
    throw createRefusal(
      `only a signed-in admin can retire the bootstrap token, but ${getErrorMessage(error)}. If people cannot sign in yet, deploy without retire_bootstrap_token first`,
    );
  }
}

export const listRetiredAdminTokenFiles = (site: Installation): string[] =>
  isBootstrapTokenRetired(site) && site.secrets.has(ADMIN_TOKEN_FILE) ? [ADMIN_TOKEN_FILE] : [];

/**
 * Deletes the operator's copy of the token, as the last step.
 * @returns messages for the operator
 */
export function deleteRetiredAdminToken(site: Installation): string[] {
  return listRetiredAdminTokenFiles(site).map((name) => {
    site.secrets.remove(name);
    return `${site.secrets.path(name)} was deleted: run "unset COLONNADE_TOKEN_FILE". Other admin tokens stay valid, and "colonnade token list" shows them.`;
  });
}
