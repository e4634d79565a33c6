import { ColonnadeError } from '@colonnade/contracts';
import { filesOf } from '../config/files.ts';
import { hostsOf, type Installation, instancesOf, partsOn } from '../installation.ts';
import { CONFIG_ROOT, isService, PROGRAMS, STATE_ROOT } from '../parts.ts';
import { digest, messageOf } from '../text.ts';
import { type Release, readRelease, uploadRelease } from './release.ts';
import { runOn } from './shell.ts';

/** Says which installation a host belongs to: the digest of the root key, the runtime, and the hosts of the servers. */
const MARK = `${CONFIG_ROOT}/installation`;

const layoutOf = (site: Installation) =>
  `${site.description.image ? 'Compose' : 'systemd'} on ${hostsOf(site, 'nats').join(', ')}`;

/**
 * Checks the description, the release and every host, and changes no host.
 * @param mayMove whether the hosts may have another layout now
 * @throws ColonnadeError `misconfigured` with the faults of all hosts
 */
export async function checkHosts(site: Installation, mayMove = false): Promise<Release> {
  const release = await readRelease(site);
  const check = async (host: string) => [
    ...(await missingPrograms(site, host)),
    ...(await conflicts(site, host, mayMove)),
  ];
  const faults = (await Promise.all(site.hosts.map((host) => check(host).catch(messageOf)))).flat();
  if (faults.length > 0)
    throw new ColonnadeError('misconfigured', `nothing was changed: ${faults.join('; ')}`);
  for (const instance of instancesOf(site)) filesOf(site, instance);
  return release;
}

/** Marks the hosts as this installation's, and gives them the release. */
export async function prepareHosts(site: Installation, release: Release): Promise<void> {
  const mark = `${digest(site.secrets.rootKey())}\n${layoutOf(site)}\n`;
  await Promise.all(
    site.hosts.map(async (host) => {
      await runOn(
        site,
        host,
        `mkdir -p ${CONFIG_ROOT} ${STATE_ROOT}; cat >${MARK}.new; mv ${MARK}.new ${MARK}`,
        mark,
      );
      await uploadRelease(site, host, release);
    }),
  );
}

async function missingPrograms(site: Installation, host: string): Promise<string[]> {
  const servers = partsOn(site, host).flatMap((part) =>
    isService(part) || part === 'sentinel' || part === 'exchange' ? [] : [PROGRAMS[part]],
  );
  const needed = site.description.image
    ? [{ program: 'docker compose', least: '2' }]
    : [{ program: 'systemctl', least: '247' }, { program: 'node', least: '24' }, ...servers];
  const flags: Record<string, string> = { haproxy: '-v', 'docker compose': 'version' };
  const asks = needed.map(
    ({ program }) => `echo ":$(${program} ${flags[program] ?? '--version'} 2>/dev/null | head -n 1)"`,
  );
  const answers = (await runOn(site, host, asks.join('\n'))).split('\n');
  return needed.flatMap(({ program, least }, index) => {
    const found = /\d[\d.]*/u.exec(answers[index] ?? '')?.[0];
    if (found && found.localeCompare(least, 'en', { numeric: true }) >= 0) return [];
    return `${host} needs ${program} ${least} or later, and has ${found ?? 'none'}`;
  });
}

async function conflicts(site: Installation, host: string, mayMove: boolean): Promise<string[]> {
  const mark = await runOn(
    site,
    host,
    `cat ${MARK} 2>/dev/null || ls -A ${CONFIG_ROOT} 2>/dev/null | head -n 1`,
  );
  if (mark === '') return [];
  const [key, layout] = mark.split('\n');
  if (layout === undefined)
    return [`${host} has a ${CONFIG_ROOT} that "colonnade deploy apply" did not write`];
  const { secrets } = site;
  if (!['root-key', 'old-root-key'].some((name) => secrets.has(name) && digest(secrets.get(name)) === key)) {
    return [
      `${host} was installed with another root key: put the secrets of that installation into ${secrets.path('')}`,
    ];
  }
  const isSameRuntime = layout.split(' ')[0] === layoutOf(site).split(' ')[0];
  if (layout === layoutOf(site) || (mayMove && isSameRuntime)) return [];
  return [`${host} belongs to an installation with ${layout}: to change that, restore a backup`];
}
