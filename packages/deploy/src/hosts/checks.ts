import { once } from 'node:events';
import { CLOCK_PROBLEM, DISK_PROBLEM } from '@colonnade/health';
import type { DoctorFinding } from '../doctor-finding.ts';
import { getStateDir, type Installation, type Instance, listPartsOnHost } from '../installation.ts';
import { getConfigDir, type Part } from '../parts.ts';
import { getErrorMessage } from '../text.ts';
import { getHostRuntime } from './install.ts';
import { runOnHost, startOnHost } from './shell.ts';

/** A full disk often has a little space, because processes keep deleting their unfinished files. */
const FULL_DISK_THRESHOLD_BYTES = 4 * 2 ** 20;

/** @throws Error if the host's clock differs from ours by too much */
export async function checkClock(site: Installation, host: string): Promise<string> {
  // Read the clock over an open connection, so that login time does not count as skew.
  const { input, output, ended } = startOnHost(site, host, 'echo; read -r go; date +%s');
  const readNext = () => Promise.race([once(output, 'data'), ended]);
  await readNext();
  const requestedAtMs = Date.now();
  input.end('\n');
  // `date` has no portable way to print fractions, so the host's time is somewhere within this second.
  const hostTimeMs = Number(String(await readNext())) * 1000;
  const skewMs = Math.max(0, requestedAtMs - (hostTimeMs + 1000), hostTimeMs - Date.now());
  await ended;
  if (skewMs <= CLOCK_PROBLEM.limits.skewMs) return 'agrees with this machine';
  throw new Error(
    `the clock differs from this machine's by ${Math.round(skewMs / 1000)} s: tokens and grants need NTP on every host`,
  );
}

/** @throws Error if a state folder has less than 2 GiB free */
export async function checkDisk(site: Installation, host: string): Promise<string> {
  const fullest = await findFullestDir(site, host, listPartsOnHost(site, host));
  if (fullest === undefined) throw new Error('nothing is installed: run "colonnade deploy apply"');
  const gib = fullest.freeBytes / 2 ** 30;
  if (fullest.freeBytes >= DISK_PROBLEM.limits.freeBytes) return `${Math.floor(gib)} GiB free`;
  throw new Error(`only ${gib.toFixed(1)} GiB free for ${fullest.dir}`);
}

export async function hasFullDisk(site: Installation, { part, host }: Instance): Promise<boolean> {
  const fullest = await findFullestDir(site, host, [part]);
  return fullest !== undefined && fullest.freeBytes < FULL_DISK_THRESHOLD_BYTES;
}

/** Finds the state folder with the least free space, among those that exist. */
async function findFullestDir(site: Installation, host: string, parts: readonly Part[]) {
  const dirs = parts.map((part) => getStateDir(site, part));
  const script = `df -k --output=avail,file ${dirs.join(' ')} | sed 1d | sort -n | head -n 1`;
  const [kib, dir] = (await runOnHost(site, host, script)).split(/\s+/u);
  return dir ? { dir, freeBytes: Number(kib) * 1024 } : undefined;
}

/** @throws Error if any account but the part's own can read its secrets or state */
export async function checkFilePermissions(site: Installation, host: string): Promise<string> {
  const findCommands = listPartsOnHost(site, host).map((part) => {
    const [user] = getHostRuntime(site, host).owner(part).split(':');
    return `find -H ${getConfigDir(part)}/* ${getStateDir(site, part)} -maxdepth 0 -perm /077 -o ! -user ${user}`;
  });
  const exposedPaths = await runOnHost(site, host, findCommands.join('\n'));
  if (exposedPaths === '') return "each part's files are readable only by its own account";
  throw new Error(`others can read ${exposedPaths.replaceAll('\n', ', ')}: run "colonnade deploy apply"`);
}

/** Prints /proc/swaps, unless Docker enforces the containers' limit on swap, which takes cgroup v2. */
const LIST_USABLE_SWAP_SCRIPT = `[ "$(docker info --format '{{.CgroupVersion}} {{.SwapLimit}}' 2>/dev/null)" = '2 true' ] || [ ! -e /proc/swaps ] || cat /proc/swaps`;

export async function checkSecretsExposedToSwap(site: Installation, host: string): Promise<DoctorFinding[]> {
  if (!site.config.image) return [];
  const check = `swap on ${host}`;
  try {
    return [
      {
        check,
        ...evaluateSwapExposure(await runOnHost(site, host, LIST_USABLE_SWAP_SCRIPT)),
      },
    ];
  } catch (error) {
    return [{ check, ok: false, detail: getErrorMessage(error) }];
  }
}

/** @param swaps the contents of /proc/swaps. zram devices do not count, because they are in memory */
export function evaluateSwapExposure(swaps: string): Omit<DoctorFinding, 'check'> {
  const onDisk = swaps.match(/^\/(?!dev\/zram)\S+/gmu);
  if (onDisk === null) return { ok: true, detail: 'none on disk that containers can use' };
  const detail = `containers can swap decrypted secrets to ${onDisk.join(', ')}: use cgroup v2, or turn swap off, unless it is encrypted`;
  return { ok: true, warning: true, detail };
}
