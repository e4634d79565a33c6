import { credentialsIn } from '../credentials.ts';
import { type Installation, isRetiring, isStateless } from '../installation.ts';
import { CONFIG_ROOT, PARTS, STATE_ROOT } from '../parts.ts';
import { messageOf } from '../text.ts';
import { stopForGood } from './install.ts';
import type { Installed } from './installed.ts';
import { isOwnMark, MARK } from './prepare.ts';
import { CODE_ROOT } from './release.ts';
import { runOn } from './shell.ts';

/** Only hosts beyond the first three can be dropped, and they run only these. */
const ITS_PARTS = PARTS.filter(isStateless);

/**
 * Stops a host that the description no longer names, and deletes its secrets and code.
 * @returns what the operator must do, if the host could not be reached
 */
export async function dropHost(
  site: Installation,
  host: string,
  installed: readonly Installed[],
): Promise<string | undefined> {
  try {
    await wipe(site, host);
    return undefined;
  } catch (thrown) {
    const renewals = sharedSecrets(installed)
      .filter((name) => !(isRetiring(site) && name === 'admin-token'))
      .map((name) => `--renew ${name}`);
    const token = renewals.includes('--renew admin-token')
      ? ' Then delete the old admin token with "colonnade token delete".'
      : '';
    return `${host} was not wiped, and may still run (${messageOf(thrown)}). Unless its disk is destroyed, run "colonnade deploy apply ${renewals.join(' ')}".${token} The certificate of its proxy stays valid until it ends.`;
  } finally {
    for (const ending of ['crt', 'key']) site.secrets.remove(`proxy-${host}.${ending}`);
  }
}

async function wipe(site: Installation, host: string): Promise<void> {
  const mark = await runOn(site, host, `cat ${MARK} 2>/dev/null || true`);
  if (!isOwnMark(site, mark)) return site.say(`${host}: nothing of this installation is there`);
  // The same machine may be in the description under another name.
  const identify = (one: string) =>
    runOn(site, one, 'cat /etc/machine-id; cat /proc/sys/kernel/random/boot_id; hostname -I || true');
  const [its, ...others] = await Promise.all([host, ...site.hosts].map(identify));
  if (others.includes(its as string))
    return site.say(`${host}: stays, since the description has it under another name`);
  const folders = ITS_PARTS.map((part) => `${STATE_ROOT}/${part}`).join(' ');
  const units = '/etc/systemd/system/colonnade-*.service';
  await runOn(
    site,
    host,
    [stopForGood(site, host, ITS_PARTS), `rm -rf ${units} ${folders} ${CODE_ROOT} ${CONFIG_ROOT}`].join('\n'),
  );
  site.say(`${host}: stopped, and its secrets are deleted`);
}

/** What such a host holds that opens something on the others. */
function sharedSecrets(installed: readonly Installed[]): string[] {
  const services = installed.filter(({ part }) => part === 'pillar-api' || part === 'pillar-merger');
  const names = services.flatMap((one) => credentialsIn(one, one.files)).map(({ name }) => name);
  return [...new Set(names)].filter((name) => name !== 'ca.crt');
}
