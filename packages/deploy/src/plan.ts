// Works out what `apply` will do, from colonnade.yaml, the secrets and the state of the hosts.

import { cpSync, existsSync, readdirSync } from 'node:fs';
import { ColonnadeError } from '@colonnade/contracts';
import { mastersLosingKey } from './bridge-key-uses.ts';
import { compareSecrets, heldCredentials } from './compare-secrets.ts';
import { keepKnownAddresses } from './config/host-names.ts';
import { requireLastStepApplied } from './former-authorities.ts';
import { checkAuditRoles } from './hosts/audit-roles.ts';
import { checkNewRunners } from './hosts/hooks.ts';
import { type Wanted, wantedOf } from './hosts/install.ts';
import {
  droppedHosts,
  findInstalled,
  type Installed,
  knownHosts,
  readInstalled,
  surplusOf,
} from './hosts/installed.ts';
import { noteMissingHosts } from './hosts/missing.ts';
import { warnOfPlacement } from './hosts/placement-risks.ts';
import { checkHosts, prepareSecrets } from './hosts/prepare.ts';
import { hostsWithout, type Release } from './hosts/release.ts';
import { hostsOf, type Installation, instancesOf, isStateless, nameOf, reachable } from './installation.ts';
import { ownFilesIn, reportLostOwnFiles } from './lost-own-files.ts';
import { mastersCutOff, warnOfOldCa } from './master-trust.ts';
import { checkMastersKept } from './masters.ts';
import { requireNamedFiles } from './named-files.ts';
import { isService, type Part, SERVERS } from './parts.ts';
import { renewSecrets, requireRenewable } from './renew.ts';
import { checkRetirement, retiredSecretsOf } from './retirement.ts';
import { plainKeysOf } from './root-key/protect.ts';
import { scratch } from './scratch.ts';
import { openSecrets } from './secrets.ts';
import { checkOutsideEstate } from './servers/outside-mongodb.ts';
import { folderOf, RUNTIME_ROOT } from './shipped/pins.ts';
import { pendingUploads } from './shipped/upload.ts';
import { warnOfRejectedCa } from './strict-ca.ts';
import type { Files } from './text.ts';

export type Plan = {
  release: Release;
  installed: readonly Installed[];
  /** The files in `secrets` to regenerate. */
  renewed: readonly string[];
  /** The files in `secrets` whose value on the hosts will change, including the renewed ones. */
  replaced: readonly string[];
  /** Hosts that are no longer in colonnade.yaml. */
  dropped: readonly string[];
  /** Hosts whose audit log stops, and is then left out of searches and backups. */
  abandonedLogs: readonly string[];
  /** Masters that cannot verify the new Redis certificates. */
  cutOff: readonly string[];
  /** Masters that may still use a bridge key that the mergers will no longer have. */
  losingKey: readonly string[];
  /** Servers that will briefly lose their majority, because they restart while one of the three members is down. */
  interrupted: readonly string[];
};

/** @throws ColonnadeError `misconfigured` for a Kubernetes installation */
export function requireHosts(site: Installation): void {
  if (!site.description.kubernetes) return;
  throw new ColonnadeError(
    'misconfigured',
    'this command needs "hosts". With Kubernetes, run "colonnade deploy files DIR", then "kubectl apply -k DIR"',
  );
}

/**
 * Inspects the hosts without changing anything.
 * @param renewed the files in `secrets` to regenerate
 * @throws ColonnadeError `misconfigured`, including when the folder lacks a credential that the hosts use or a file
 * that colonnade.yaml refers to
 */
export async function makePlan(site: Installation, renewed: readonly string[] = []): Promise<Plan> {
  requireHosts(site);
  site.say(`checking ${site.hosts.join(', ')}`);
  await noteMissingHosts(site);
  const release = await checkHosts(site);
  const installed = await readInstalled(site);
  assertNewHostsReachable(site, installed);
  requireSuccessors(site, installed);
  await checkOutsideEstate(site, installed, renewed);
  keepKnownAddresses(site, installed);
  checkAuditRoles(site, installed);
  await checkNewRunners(site, installed);
  await checkRetirement(site, renewed, installed);
  const credentials = heldCredentials(site, installed);
  requireRenewable(
    site.secrets,
    renewed,
    credentials.map(({ name }) => name),
  );
  requireLastStepApplied(site.secrets, renewed, credentials);
  const { lost, changed, notes } = compareSecrets(site, credentials);
  const missing = lost.filter((name) => !renewed.includes(name));
  if (missing.length > 0) {
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: the hosts use files that are missing in ${site.secrets.path('')}: ${missing.join(', ')}. Restore them, or run "colonnade deploy recover"`,
    );
  }
  for (const { name, outcome } of notes)
    if (!renewed.includes(name)) site.say(`${site.secrets.path(name)} is missing: ${outcome}`);
  requireNamedFiles(
    site,
    'Add them, or correct the names. "colonnade deploy recover" fetches any that the hosts still have',
  );
  reportLostOwnFiles(site, installed);
  await checkMastersKept(site, credentials);
  const replaced = [...new Set([...changed, ...renewed])];
  warnOfOldCa(site);
  warnOfRejectedCa(site);
  await warnOfPlacement(site, installed);
  const dropped = droppedHosts(site, installed);
  const mastersLosingTrust = mastersCutOff(site, renewed);
  const losingKey = await mastersLosingKey(site, installed, renewed);
  const abandonedLogs = surplusOf(site, installed).flatMap(({ part, host }) =>
    part === 'audit-sink' ? host : [],
  );
  const plan = {
    release,
    installed,
    renewed,
    replaced,
    dropped,
    abandonedLogs,
    cutOff: mastersLosingTrust,
    losingKey,
    interrupted: [],
  };
  return { ...plan, interrupted: await listInterruptedServers(site, plan) };
}

/**
 * Checks that all new hosts are reachable. Only installed hosts can be skipped, because a new name that does not
 * respond may be a typo.
 */
function assertNewHostsReachable({ missing }: Installation, installed: readonly Installed[]): void {
  for (const [host, reason] of missing) {
    if (knownHosts(installed).includes(host)) continue;
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: ${host}: ${reason} ("ssh ${host}" must work without prompting)`,
    );
  }
}

/**
 * @throws ColonnadeError `misconfigured` if a service would move from a reachable host to hosts that are all
 * unreachable
 */
export function requireSuccessors(site: Installation, installed: readonly Installed[]): void {
  for (const { part, host } of surplusOf(site, installed)) {
    const desiredHosts = hostsOf(site, part);
    if (!isService(part) || reachable(site, desiredHosts).length > 0) continue;
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: ${part} would stop on ${host} and could not start on ${desiredHosts.join(' or ')}. Add a reachable host to instances.${part}`,
    );
  }
}

async function listInterruptedServers(site: Installation, plan: Plan): Promise<string[]> {
  if (!hostsOf(site, 'nats').some((host) => site.missing.has(host))) return [];
  const restarts = (await listChanges(site, plan)).filter(({ change }) => change.startsWith('restart'));
  return SERVERS.filter((part) => restarts.some(({ what }) => what === part));
}

/**
 * Returns what the operator must confirm, or undefined if the plan replaces no credential and loses no host, log,
 * master or majority.
 */
export function questionOf({
  replaced,
  dropped,
  abandonedLogs,
  cutOff,
  losingKey,
  interrupted,
}: Plan): string | undefined {
  const steps = [
    ...(replaced.length > 0
      ? [`replace ${replaced.join(', ')} on the hosts, which can interrupt the installation`]
      : []),
    ...(dropped.length > 0 ? [`stop ${dropped.join(', ')} and delete Colonnade there`] : []),
    ...(abandonedLogs.length > 0
      ? [`leave the audit records on ${abandonedLogs.join(', ')} out of searches and backups`]
      : []),
    ...(cutOff.length > 0
      ? [`give Redis a certificate that ${cutOff.join(', ')} cannot check without the new ca.crt`]
      : []),
    ...(losingKey.length > 0
      ? [
          `drop a bridge key that ${losingKey.join(', ')} may still need to get pillars (update the masters first)`,
        ]
      : []),
    ...(interrupted.length > 0
      ? [`restart ${interrupted.join(', ')} while a host is missing, which interrupts the installation`]
      : []),
  ];
  return steps.length > 0 ? steps.join(', and ') : undefined;
}

export type Change = { where: string; what: string; change: string };

/**
 * Lists a plan's changes in the order that `apply` makes them. New secrets are created in a temporary copy of the
 * folder.
 */
export async function listChanges(realSite: Installation, plan: Plan): Promise<Change[]> {
  await using copy = await scratch();
  if (existsSync(realSite.secrets.path('')))
    cpSync(realSite.secrets.path(''), copy.dir, { recursive: true, dereference: true });
  const site = { ...realSite, secrets: openSecrets(copy.dir, true) };
  renewSecrets(site.secrets, plan.renewed);
  prepareSecrets(site);
  const processChanges = listProcessChanges(site, plan);
  const created = readdirSync(copy.dir).filter(
    (name) => !name.startsWith('.') && !realSite.secrets.has(name) && !plan.replaced.includes(name),
  );
  return [
    ...created.map((what) => ({ where: 'secrets', what, change: 'create' })),
    ...plan.replaced.map((what) => ({ where: 'secrets', what, change: 'replace on the hosts (asks first)' })),
    ...plan.dropped.map((where) => ({ where, what: 'all parts', change: 'stop and delete (asks first)' })),
    ...plan.cutOff.map((where) => ({
      where,
      what: 'ca.crt',
      change: 'cannot check the new certificate of Redis (asks first)',
    })),
    ...plan.losingKey.map((where) => ({
      where,
      what: 'bridge_key',
      change: 'may still use a key that is being dropped (asks first)',
    })),
    ...pendingUploads(site).map((upload) => ({
      where: upload.host,
      what: `${RUNTIME_ROOT}/${folderOf(upload)}`,
      change: 'unpack',
    })),
    ...(await hostsWithout(site, plan.release)).map((where) => ({
      where,
      what: plan.release.folder,
      change: 'unpack',
    })),
    ...processChanges,
    ...surplusOf(site, plan.installed).map((instance) => ({
      where: instance.host,
      what: nameOf(instance),
      change: describeRemoval(instance.part),
    })),
    ...[...plainKeysOf(realSite), ...retiredSecretsOf(realSite)].map((what) => ({
      where: 'secrets',
      what,
      change: 'delete',
    })),
  ];
}

function listProcessChanges(
  site: Installation,
  { installed, release }: Pick<Plan, 'installed' | 'release'>,
): Change[] {
  return reachable(site, instancesOf(site)).flatMap((instance) => {
    const current = findInstalled(installed, instance);
    const change = changeOf(wantedOf(site, instance, release, current), current);
    return change === undefined ? [] : { where: instance.host, what: nameOf(instance), change };
  });
}

/** Whether the reachable hosts already match colonnade.yaml. The secrets must exist. */
export const isUpToDate = (site: Installation, plan: Plan): boolean =>
  [plan.dropped, surplusOf(site, plan.installed), listProcessChanges(site, plan)].every(
    ({ length }) => length === 0,
  );

function describeRemoval(part: Part): string {
  if (part === 'crypto-kms') return 'remove, and delete its copy of the keys';
  return isStateless(part) ? 'remove' : 'remove; its data stays';
}

/** The operator never sees these files, which `deploy` generates from colonnade.yaml. */
const SETTINGS_FILES = ['start', 'sign-in'];

/** Describes what `apply` will do to a process, or returns undefined if nothing changes. */
export function changeOf(
  { files, wanted: desiredDigest, reloads }: Wanted,
  current: Installed | undefined,
): string | undefined {
  if (current === undefined) return 'install';
  const [desiredFiles, currentFiles] = [
    keyByOperatorPaths({ ...current, files }),
    keyByOperatorPaths(current),
  ];
  const changed = Object.keys(desiredFiles).filter((name) => desiredFiles[name] !== currentFiles[name]);
  const removed = Object.keys(currentFiles).filter((name) => !Object.hasOwn(desiredFiles, name));
  if (current.started === desiredDigest)
    return changed.length + removed.length > 0 ? `update ${[...changed, ...removed].join(', ')}` : undefined;
  if (reloads)
    return `reload: its ${changed.some((name) => name.endsWith('.crt')) ? 'certificate' : 'rights'} changed`;
  const changedLabels = new Set(
    changed.map((name) => (SETTINGS_FILES.includes(name) ? 'its settings' : name)),
  );
  const reasons = Object.entries({ changed: [...changedLabels], removed }).flatMap(([verb, names]) =>
    names.length > 0 ? `${names.join(', ')} ${verb}` : [],
  );
  return `restart: ${reasons.join('; ') || 'its release or unit changed'}`;
}

/** Returns a process's files, with the operator's files under their paths relative to colonnade.yaml. */
function keyByOperatorPaths(instance: Installed): Files {
  const operatorFiles = ownFilesIn(instance);
  return Object.fromEntries(
    Object.entries(instance.files).map(([file, text]) => [operatorFiles.get(file)?.name ?? file, text]),
  );
}
