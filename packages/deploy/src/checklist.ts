// The checklist for production, which `doctor` prints as advice. A test compares it with docs/operate/install.md.

import { formatShortList } from '@colonnade/contracts';
import { adviseOnBackupPlacement } from './backup/hosts.ts';
import { hasEncryptedBackups } from './backup/schema.ts';
import { refusesPlainRequests } from './bridge-keys.ts';
import {
  getInstancePort,
  getPublicHostname,
  type Installation,
  isBootstrapTokenRetired,
  listInstances,
} from './installation.ts';
import type { JobName } from './jobs/job.ts';
import { listJobHosts } from './jobs/list.ts';
import { SERVICES } from './parts.ts';
import { isRehearsal } from './rehearsal.ts';
import { callApi, fetchAllPages } from './servers/http.ts';

type HostFinding = { code: string; message: string };

/** The part of `GET /masters/:id` that comes from the master's own reports. */
export type MasterSetup = {
  id: string;
  hosts?: { name: string; module_version: string | null; findings: HostFinding[] }[];
};

type ChecklistItem = {
  title: string;
  /** Returns lines to print. Falsy ones are dropped. */
  check(site: Installation, masters: readonly MasterSetup[]): (string | false | undefined)[];
};

const MAX_NAMES = 5;
const SALT_CACHES = ['minion_data_cache', 'pillar_cache'];

const ADVICE_PREFIX = 'advice: ';
const UNCHECKED_PREFIX = 'not checked: ';
/** The CLI finds these in the log of a pod, which may run another release. */
const PREFIXES = [ADVICE_PREFIX, UNCHECKED_PREFIX];

const advise = (text: string): string => ADVICE_PREFIX + text;
export const formatUnchecked = (subject: string): string => UNCHECKED_PREFIX + subject;
export const isChecklistLine = (line: string): boolean => PREFIXES.some((prefix) => line.startsWith(prefix));

export const CHECKLIST: readonly ChecklistItem[] = [
  {
    title: 'The root key is protected',
    check: ({ config }) => [
      config.root_key === undefined &&
        advise('The root key is a plain file. Protect it with "root_key" (docs/security/root-key.md).'),
    ],
  },
  {
    title: 'The bootstrap token is retired',
    check: (site) => [
      !isBootstrapTokenRetired(site) &&
        advise(
          'The bootstrap token never expires. Once people can sign in, set sign_in.retire_bootstrap_token (docs/security/bootstrap-token.md).',
        ),
    ],
  },
  {
    title: 'Backups run on a schedule',
    check: (site) => [
      site.hosts.length > 0 &&
        listJobHosts(site, 'backup').length === 0 &&
        formatUnchecked(
          'whether the hosts have timers, or one of your machines runs "colonnade backup run" on a schedule.',
        ),
      ...adviseOnBackupPlacement(site).map(advise),
    ],
  },
  {
    title: 'Backups are sent elsewhere',
    check: (site) => [
      adviseOnRehearsal(site),
      site.config.backup?.send === undefined &&
        advise(
          'Backups stay where they are made, and would be lost with that disk. Add "send" and "to" to "backup" (docs/operate/backup.md).',
        ),
    ],
  },
  {
    title: 'Somebody hears about problems',
    check: (site) => [
      lacksTimer(site, 'notify') &&
        formatUnchecked(
          'whether the hosts have timers, or one of your machines runs "colonnade deploy notify" every minute.',
        ),
      site.config.notify === undefined &&
        advise(
          'Nobody is told about problems, unless Prometheus has the alert rules. Add "notify" (docs/operate/monitoring.md).',
        ),
      site.config.notify !== undefined &&
        site.config.notify.heartbeat === undefined &&
        advise(
          'A dead host or cluster can\'t notify you. Add "heartbeat" to "notify" (docs/operate/monitoring.md).',
        ),
    ],
  },
  {
    title: 'Every master guards its states',
    check: (_, masters) => [
      describeMasterHosts(
        masters,
        ({ code }) => code === 'no_guard',
        (hosts) =>
          advise(
            `States can run without their pillars on ${hosts}. Run a current installer there, which adds the guard (docs/salt/salt-master.md#4-guard-the-states).`,
          ),
      ),
      describeMasterHosts(masters, isUndetermined('the guard'), (hosts) =>
        formatUnchecked(`the guard on ${hosts}.`),
      ),
    ],
  },
  {
    title: 'No master caches pillars on disk',
    check: (_, masters) => [
      ...SALT_CACHES.map((cache) =>
        describeMasterHosts(
          masters,
          ({ code }) => code === cache,
          (hosts) =>
            advise(
              `Salt's ${cache} keeps decrypted pillars on disk on ${hosts}. Turn it off, or accept that with the module's option allow_${cache} (infra/salt/README.md#salts-own-copies).`,
            ),
        ),
      ),
      describeMasterHosts(masters, isUndetermined("Salt's caches"), (hosts) =>
        formatUnchecked(`whether Salt caches pillars on ${hosts}.`),
      ),
    ],
  },
  {
    title: 'The bridge accepts only encrypted requests',
    check: (site) => [
      !refusesPlainRequests(site) &&
        advise(
          'The mergers accept plain requests, which Redis can read. Seal any master that the check "sealed bridge" names, then set BRIDGE_REQUIRE_SEALED (docs/salt/sealed-bridge.md#turn-it-on).',
        ),
    ],
  },
  {
    title: 'A cluster survives the loss of any host',
    // A missing standby for hook-runner has a row of its own.
    check: (site) => [
      site.hosts.length > 1 &&
        site.hosts.includes(getPublicHostname(site)) &&
        advise(
          `Clients use only ${getPublicHostname(site)}. Set "url" to a load balancer in front of all hosts.`,
        ),
    ],
  },
  {
    title: 'The metrics ports are closed to strangers',
    check: (site) => [
      formatUnchecked(
        site.config.kubernetes
          ? "whether the cluster enforces NetworkPolicies, which are all that protects the services' metrics."
          : `whether a firewall limits the ports ${listMetricsPorts(site).join(', ')}, which serve metrics on every interface without a password, to the hosts, this machine and Prometheus.`,
      ),
    ],
  },
  {
    title: 'You could recover without your own machine',
    check: ({ config }) => [
      formatUnchecked(
        !hasEncryptedBackups(config)
          ? 'whether you keep copies of "secrets", colonnade.yaml and "files", apart from the backups.'
          : 'whether you keep the private key for the backups in a safe place, apart from them.',
      ),
    ],
  },
  {
    title: 'Every host and Salt master runs NTP',
    check: () => [formatUnchecked('whether the Salt masters run NTP.')],
  },
  {
    title: 'The audit log keeps enough history',
    check: () => [
      formatUnchecked(
        'whether the audit log keeps enough history (docs/operate/capacity.md#what-grows-over-time).',
      ),
    ],
  },
  // The rows of `doctor` cover this one.
  { title: 'Nothing fails or warns', check: () => [] },
];

/**
 * Returns the advice, followed by whatever could not be checked.
 * @param masters the masters' reports, or the error that kept them from being read
 */
export function evaluateChecklist(site: Installation, masters: readonly MasterSetup[] | Error): string[] {
  const reports = masters instanceof Error ? [] : masters;
  const lines = [...CHECKLIST.flatMap(({ check }) => check(site, reports)), describeMissingReports(masters)];
  const texts = lines.filter((line) => typeof line === 'string');
  return PREFIXES.flatMap((prefix) => texts.filter((text) => text.startsWith(prefix)));
}

/** @throws ColonnadeError from the API, `misconfigured`, `unavailable` */
export async function fetchMasterSetups(signedInSite: Installation, api: string): Promise<MasterSetup[]> {
  const setups: MasterSetup[] = [];
  for (const { id } of await fetchAllPages<MasterSetup>(signedInSite, `${api}/masters`))
    setups.push(await callApi<MasterSetup>(signedInSite, `${api}/masters/${encodeURIComponent(id)}`));
  return setups;
}

export function adviseOnRehearsal(site: Installation): string | undefined {
  if (!isRehearsal(site)) return undefined;
  const command = `colonnade deploy ${site.config.kubernetes ? 'files DIR' : 'apply'} --production`;
  return advise(
    `This is a rehearsal, so it runs no hooks, calls no webhooks, and sends no backups or notifications. If it replaces production, run "${command}".`,
  );
}

const lacksTimer = (site: Installation, job: JobName): boolean =>
  site.hosts.length > 0 && site.config[job] !== undefined && listJobHosts(site, job).length === 0;

/** @param subject the name of a check in the Salt module's setup_checks.py */
const isUndetermined =
  (subject: string) =>
  ({ code, message }: HostFinding): boolean =>
    code === 'undetermined' && message.includes(subject);

/** Describes all the hosts that report a finding in one line, if there are any. */
function describeMasterHosts(
  masters: readonly MasterSetup[],
  isMatch: (finding: HostFinding) => boolean,
  describe: (hosts: string) => string,
): string | undefined {
  const names = masters.flatMap(({ id, hosts = [] }) =>
    hosts.filter(({ findings }) => findings.some(isMatch)).map(({ name }) => `${id} (${name})`),
  );
  return names.length === 0 ? undefined : describe(formatShortList(names, MAX_NAMES));
}

function describeMissingReports(masters: readonly MasterSetup[] | Error): string | undefined {
  if (masters instanceof Error)
    return formatUnchecked(`the masters' guards and caches, because ${masters.message}`);
  const names = masters.flatMap(({ id, hosts = [] }) =>
    hosts.length === 0
      ? id
      : hosts.filter((host) => host.module_version === null).map(({ name }) => `${id} (${name})`),
  );
  if (names.length === 0) return undefined;
  return formatUnchecked(
    `the guard and caches of ${formatShortList(names, MAX_NAMES)}, for lack of a report. Run a current installer there (docs/salt/salt-master.md#upgrade-the-module).`,
  );
}

function listMetricsPorts(site: Installation): number[] {
  const instances = listInstances(site, SERVICES).filter(({ part }) => part !== 'pillar-api');
  return [...new Set(instances.map((instance) => getInstancePort(site, instance)))].sort((a, b) => a - b);
}
