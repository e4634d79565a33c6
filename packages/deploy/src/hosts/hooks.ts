// Every hook-runner must have the same hooks, or a veto could vanish when a standby takes over.
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import {
  HOOKS_DIR_NAME,
  type OperatorFile,
  PILLAR_REFRESH_HOOK_PATHS,
  parseInstalledHooks,
  readTextFiles,
} from '../config/operator-files.ts';
import type { DoctorFinding } from '../doctor-finding.ts';
import { filterReachable, getStateDir, type Installation, listHostsRunningPart } from '../installation.ts';
import { sha256 } from '../text.ts';
import { type InstalledInstance, readInstalledInstances } from './installed.ts';
import { runOnHost } from './shell.ts';

/** The SHA-256 of each enabled hook, by its path in the hooks folder. */
type HookHashes = ReadonlyMap<string, string>;

const DISABLED = /(?:[._]disabled?|~|\.bak|\.orig)$/iu;

/** The text of the refresh hook depends on the release that first ran on a host, so only its presence counts. */
function toHookHashes(executables: readonly { name: string; hash: string }[]): HookHashes {
  const enabled = executables.filter(({ name }) => !DISABLED.test(name));
  return new Map(
    enabled.map(({ name, hash }) => [name, PILLAR_REFRESH_HOOK_PATHS.includes(name) ? '' : hash]),
  );
}

async function readHooks(site: Installation, host: string): Promise<HookHashes> {
  const script = `cd ${getStateDir(site, 'hook-runner')}/${HOOKS_DIR_NAME} 2>/dev/null || exit 0
find -L . -type f -perm -100 ! -name '.*' -exec sha256sum --zero {} +`;
  const lines = [...(await runOnHost(site, host, script)).matchAll(/(\w{64}) {2}\.\/([^\0]+)/gu)];
  return toHookHashes(lines.map(([, hash = '', name = '']) => ({ name, hash })));
}

const VETO_FOLDER = 'policy-generation-node-ready';

/**
 * Whether a reachable host has a node-ready hook now, or will have after `apply`. A program without its execute bit
 * counts, because hook-runner treats it as a hook that fails.
 */
export async function hasVetoHook(
  site: Installation,
  installed: readonly InstalledInstance[],
): Promise<boolean> {
  const hosts = installed.flatMap(({ part, host }) => (part === 'hook-runner' ? host : []));
  const script = `cd ${getStateDir(site, 'hook-runner')}/${HOOKS_DIR_NAME}/${VETO_FOLDER} 2>/dev/null || exit 0
for file in *; do
  if [ -f "$file" ] && { [ -x "$file" ] || head -c 4 "./$file" | grep -aqE '^(#!|.ELF)'; }; then echo "$file"; fi
done`;
  const onHosts = await Promise.all(
    filterReachable(site, hosts).map((host) => runOnHost(site, host, script)),
  );
  const desired = readTextFiles(path.join(site.dir, HOOKS_DIR_NAME, VETO_FOLDER))
    .filter(({ mode, text }) => mode === '700' || text.startsWith('#!'))
    .map(({ name }) => name);
  const names = [...onHosts.flatMap((lines) => lines.split('\n')), ...desired];
  return names.some((name) => name !== '' && !DISABLED.test(name));
}

const diffHooks = (a: HookHashes, b: HookHashes) =>
  [...new Set([...a.keys(), ...b.keys()])].filter((name) => a.get(name) !== b.get(name)).sort();

/** The hooks that a new runner would have after receiving these files. */
function computeEnabledHooks(files: readonly OperatorFile[]): HookHashes {
  const shipped = PILLAR_REFRESH_HOOK_PATHS.filter((name) => !files.some((file) => file.name === name));
  return toHookHashes([
    ...shipped.map((name) => ({ name, hash: '' })),
    ...files.filter(({ mode }) => mode === '700').map(({ name, text }) => ({ name, hash: sha256(text) })),
  ]);
}

/**
 * Checks that a new runner can take over from the existing ones.
 * @throws ColonnadeError `misconfigured` if it would lack hooks that were changed by hand, or if two runners could lead
 * at once
 */
export async function assertNewRunnersCanTakeOver(
  site: Installation,
  installed: readonly InstalledInstance[],
): Promise<void> {
  const runners = installed.filter(({ part }) => part === 'hook-runner');
  const desiredHosts = listHostsRunningPart(site, 'hook-runner');
  const addedHosts = filterReachable(site, desiredHosts).filter(
    (host) => !runners.some((runner) => runner.host === host),
  );
  if (addedHosts.length === 0) return;
  const createRefusal = (reason: string) =>
    new ColonnadeError('misconfigured', `nothing was changed: ${reason}`);
  for (const { host, files } of runners) {
    if (
      addedHosts[0] === desiredHosts[0] &&
      desiredHosts.includes(host) &&
      !files.start?.includes('HOOKS_FAILOVER=')
    )
      throw createRefusal(
        `${host} runs the only hook-runner so far, so list it first in instances.hook-runner`,
      );
    const actualHooks = await readHooks(site, host);
    const desiredHooks = computeEnabledHooks(readTextFiles(path.join(site.dir, HOOKS_DIR_NAME)));
    const manualChanges = diffHooks(
      computeEnabledHooks([...parseInstalledHooks(files).values()]),
      actualHooks,
    ).filter((name) => actualHooks.get(name) !== desiredHooks.get(name));
    if (manualChanges.length > 0)
      throw createRefusal(
        `these hooks were added, edited or disabled by hand on ${host}, so hook-runner on ${addedHosts.join(', ')} would behave differently: ${manualChanges.join(', ')}. Make the same changes in ${HOOKS_DIR_NAME} next to colonnade.yaml, or undo them`,
      );
  }
}

/** @throws Error if the runners on these hosts have different hooks */
export async function checkHooksMatchAcrossHosts(
  site: Installation,
  hosts: readonly string[],
): Promise<string> {
  const [first = new Map(), ...others] = await Promise.all(hosts.map((host) => readHooks(site, host)));
  const names = new Set(others.flatMap((other) => diffHooks(first, other)));
  if (names.size === 0) return `the same on ${hosts.join(', ')}`;
  const remedy = adviseOnMismatchedHooks(site, await readInstalledInstances(site, hosts));
  throw new Error(`these hooks differ between ${hosts.join(' and ')}: ${[...names].join(', ')}. ${remedy}`);
}

/**
 * Suggests how to fix runners whose hooks differ, either because one missed an `apply` or because someone edited the
 * hooks by hand.
 */
export function adviseOnMismatchedHooks(site: Installation, installed: readonly InstalledInstance[]): string {
  const desiredHooks = computeEnabledHooks(readTextFiles(path.join(site.dir, HOOKS_DIR_NAME)));
  const outdated = installed
    .filter(({ part }) => part === 'hook-runner')
    .filter(
      ({ files }) =>
        diffHooks(computeEnabledHooks([...parseInstalledHooks(files).values()]), desiredHooks).length > 0,
    )
    .map(({ host }) => host);
  return outdated.length > 0
    ? `${HOOKS_DIR_NAME} has changed since it was deployed to ${outdated.join(' and ')}: run "colonnade deploy apply"`
    : `Keep hooks in ${HOOKS_DIR_NAME} next to colonnade.yaml, apply, and delete the others from the hosts`;
}

/** Warns if a cluster's hooks depend on a single host. */
export function checkMissingStandbyRunner(site: Installation): DoctorFinding[] {
  const [primary, standby] = listHostsRunningPart(site, 'hook-runner');
  if (!site.isCluster || standby !== undefined) return [];
  const detail = `none, so hooks, refreshes and served generations stop if ${primary} fails: add "instances: {hook-runner: 2}" to colonnade.yaml`;
  return [{ check: 'standby hook-runner', ok: true, warning: true, detail }];
}
