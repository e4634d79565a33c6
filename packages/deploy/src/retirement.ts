// The steps from a bootstrap token to none, with `sign_in.retire_bootstrap_token`. The services retire it at their start.
import { ColonnadeError, type zWhoami } from '@colonnade/contracts';
import type { z } from 'zod';
import { readRetiringSettings } from './config/sign-in.ts';
import type { Installed } from './hosts/installed.ts';
import { type Installation, isRetiring } from './installation.ts';
import { callApi, findApi } from './servers/http.ts';
import { messageOf } from './text.ts';

const TOKEN = 'admin-token';

/**
 * Checks that a run neither locks the people out, nor brings a bootstrap token back unasked. It changes nothing.
 * @param installed what the hosts hold. Undefined: only the folder `secrets` can tell
 * @throws ColonnadeError `misconfigured`
 */
export async function checkRetirement(
  site: Installation,
  renewed: readonly string[],
  installed?: readonly Installed[],
): Promise<void> {
  const { secrets } = site;
  const hasBegun = hasRetired(site, installed);
  if (!isRetiring(site)) {
    if (!hasBegun || renewed.includes(TOKEN)) return;
    throw refuse(
      'the bootstrap token is retired. Put "retire_bootstrap_token: true" back into sign_in, or add --renew admin-token for a new one',
    );
  }
  if (renewed.includes(TOKEN))
    throw refuse('with retire_bootstrap_token, there is no admin-token: run "colonnade deploy login"');
  // After an interruption, the API may be down until this run has ended.
  if (hasBegun) return;
  if (installed?.some(({ files }) => 'bootstrap-token' in files) ?? secrets.has(TOKEN))
    await requireAdminPerson(site);
}

/**
 * Checks that a restore brings no bootstrap token back. It needs no sign-in, and changes nothing.
 * @param installed as for `checkRetirement`
 * @throws ColonnadeError `misconfigured`
 */
export function checkStaysRetired(site: Installation, installed?: readonly Installed[]): void {
  if (isRetiring(site) || !hasRetired(site, installed)) return;
  throw refuse(
    'the bootstrap token is retired. Put "retire_bootstrap_token: true" back into sign_in. After the restore, --renew admin-token can make a new one',
  );
}

function hasRetired({ secrets }: Installation, installed: readonly Installed[] | undefined): boolean {
  if (installed === undefined) return secrets.has('root-key.pub') && !secrets.has(TOKEN);
  return installed.some(({ files }) => readRetiringSettings(files['sign-in']) !== undefined);
}

const refuse = (why: string) => new ColonnadeError('misconfigured', `nothing was changed: ${why}`);

async function requireAdminPerson(site: Installation): Promise<void> {
  try {
    const { sub, identity, roles } = await callApi<z.infer<typeof zWhoami>>(
      site,
      `${await findApi(site)}/whoami`,
    );
    if (identity?.kind !== 'person') throw new Error(`${sub} is no person: run "colonnade login"`);
    if (!roles.includes('admin')) throw new Error(`${sub} is no admin`);
  } catch (thrown) {
    throw refuse(
      `only a signed-in admin retires the bootstrap token, and ${messageOf(thrown)}. If people cannot sign in yet, first install the description without retire_bootstrap_token`,
    );
  }
}

/** The files of `secrets` that `forgetAdminToken` deletes. */
export const retiredSecretsOf = (site: Installation): string[] =>
  isRetiring(site) && site.secrets.has(TOKEN) ? [TOKEN] : [];

/** The last step: deletes the operator's copy. @returns what to tell the operator */
export function forgetAdminToken(site: Installation): string[] {
  return retiredSecretsOf(site).map((name) => {
    site.secrets.remove(name);
    return `${site.secrets.path(name)} is deleted: run "unset COLONNADE_TOKEN_FILE". Other admin tokens stay valid, and "colonnade token list" shows them.`;
  });
}
