// Stops the single host's services and copies its data, which therefore lacks nothing that was acknowledged.
import { rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import { ColonnadeError } from '@colonnade/contracts';
import { writeBackup } from '../backup/create.ts';
import { type BackupManifest, readManifest, verifyFiles } from '../backup/manifest.ts';
import { withoutAbortSignal } from '../backup/pods.ts';
import { PARTIAL_SUFFIX } from '../backup/servers.ts';
import { getHostRuntime } from '../hosts/install.ts';
import type { InstalledInstance } from '../hosts/installed.ts';
import { runOnHost } from '../hosts/shell.ts';
import { getInstanceName, type Installation } from '../installation.ts';
import { getConfigDir, isService, SERVICES } from '../parts.ts';
import { computeDigest, getErrorMessage } from '../text.ts';
import { type GrowthMark, WRITE_GROWTH_MARK_SCRIPT } from './mark.ts';
import { createGrowthRefusal, GROWTH_PAGE, getGrowthCopyDir } from './plan.ts';

/**
 * The first line of a paused service's start script. Stopping is not enough, because a reboot would start the service
 * again, and it would accept writes that the copy lacks. An `apply` for one host rewrites the script.
 */
const PAUSE_LINE = 'echo paused until colonnade deploy apply has finished growing >&2; exit 1';
const START_FILES = SERVICES.map((service) => `${getConfigDir(service)}/start`).join(' ');
const RESUME_SCRIPT = `sed -i '/^${PAUSE_LINE}$/d' ${START_FILES}`;
const PAUSE_SCRIPT = `sed -i -e '1i ${PAUSE_LINE}' -e '/^${PAUSE_LINE}$/d' ${START_FILES}; sync -f ${START_FILES}`;
const ASSERT_PAUSED_SCRIPT = `for file in ${START_FILES}; do
  grep -qxF '${PAUSE_LINE}' $file || { echo another apply has started the services again, so apply once more >&2; exit 1; }
done`;

/** The installation as it runs now, although colonnade.yaml already describes the cluster. */
export function toSingleHost(site: Installation, installed: readonly InstalledInstance[]): Installation {
  const hosts = site.hosts.slice(0, 1);
  const exchange = installed.some(({ part }) => part === 'exchange');
  const config = { ...site.config, hosts, exchange, instances: undefined, mongodb: undefined };
  return { ...site, hosts, isCluster: false, config };
}

/**
 * If the copy fails, the services start again. Otherwise they stay stopped, and the host is marked.
 * @throws ColonnadeError `unavailable`
 */
export async function copySingleHost(
  site: Installation,
  installed: readonly InstalledInstance[],
): Promise<GrowthMark> {
  const source = toSingleHost(site, installed);
  const host = String(source.hosts[0]);
  const dir = getGrowthCopyDir(site);
  const runtime = getHostRuntime(source, host);
  const names = installed
    .filter((instance) => instance.host === host && isService(instance.part))
    .map(getInstanceName);
  let manifest: BackupManifest | undefined;
  try {
    site.print(`${host}: stopping the services. Writes and Salt's pillars pause until the cluster is ready`);
    // audit-sink stops last, so that it can write the others' records.
    await runOnHost(site, host, [PAUSE_SCRIPT, ...names.toReversed().map(runtime.stop)].join('\n'));
    manifest = await writeBackup(source, dir, async () => {}, { isPaused: true });
    if (Object.keys(manifest.files).some((file) => file.endsWith(PARTIAL_SUFFIX)))
      throw new Error('a stream kept changing');
  } catch (cause) {
    site.print(`${host}: starting the services again`);
    const script = [RESUME_SCRIPT, ...names.map(runtime.start)].join('\n');
    const outcome = await runOnHost(withoutAbortSignal(site), host, script).then(
      () => `${host} runs as before`,
      (error) => `Its services are still stopped (${getErrorMessage(error)})`,
    );
    if (manifest !== undefined) await rm(dir, { recursive: true });
    if (site.signal.aborted) throw cause;
    throw new ColonnadeError(
      'unavailable',
      `the data of ${host} could not be copied: ${getErrorMessage(cause)}. ${outcome}, and nothing was lost. Fix that, and apply again`,
      { cause },
    );
  }
  const mark = {
    id: computeDigest(manifest.files),
    hosts: [...site.hosts],
    copied_to: `${hostname()}:${dir}`,
  };
  await runOnHost(site, host, `${ASSERT_PAUSED_SCRIPT}\n${WRITE_GROWTH_MARK_SCRIPT}`, JSON.stringify(mark));
  return mark;
}

async function findMarkedManifest(site: Installation, mark: GrowthMark): Promise<BackupManifest | undefined> {
  const manifest = await readManifest(getGrowthCopyDir(site)).catch(() => undefined);
  return manifest && computeDigest(manifest.files) === mark.id ? manifest : undefined;
}

/** Another folder of that name may be the operator's own backup, so it stays. */
export async function deleteGrowthCopy(site: Installation, mark: GrowthMark): Promise<void> {
  if (await findMarkedManifest(site, mark)) await rm(getGrowthCopyDir(site), { recursive: true });
}

/** @throws ColonnadeError `misconfigured` unless this folder has the copy that the mark names; `unprocessable` */
export async function readGrowthCopy(site: Installation, mark: GrowthMark): Promise<BackupManifest> {
  const dir = getGrowthCopyDir(site);
  const manifest = await findMarkedManifest(site, mark);
  if (manifest === undefined)
    throw createGrowthRefusal(
      `growing has not finished, and its data is in ${mark.copied_to}. Apply from there, or copy that folder to ${dir}. If it is lost, see ${GROWTH_PAGE}#if-growing-is-interrupted`,
    );
  await verifyFiles(dir, manifest);
  return manifest;
}
