// Everything that can be checked before a growing installation stops.
import { once } from 'node:events';
import { statfsSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { isEstateRestored } from '../backup/estate.ts';
import { hasState } from '../backup/load.ts';
import { assertNatsCanLoad } from '../backup/nats-version.ts';
import { isOccupied } from '../backup/staging.ts';
import type { HostRecord } from '../history/host-records.ts';
import { checkClock } from '../hosts/checks.ts';
import type { InstalledInstance } from '../hosts/installed.ts';
import { listInstancePorts } from '../hosts/ports.ts';
import { runPreflightChecks } from '../hosts/prepare.ts';
import type { ReleaseLocation } from '../hosts/release.ts';
import { runOnHost } from '../hosts/shell.ts';
import { changesIdentityIssuer } from '../identity-issuer.ts';
import { type Installation, listInstances } from '../installation.ts';
import { PARTS, SERVER_PROGRAMS, STATE_ROOT, THIRD_PARTY_SERVERS } from '../parts.ts';
import { requireEmptyDatabase } from '../servers/external-mongodb.ts';
import { checkNatsVersion, checkStreamChanges, listAllStreams, surveyVitals } from '../servers/nats.ts';
import { getErrorMessage } from '../text.ts';
import { readGrowthCopy, toSingleHost } from './copy.ts';
import { createGrowthRefusal, type Growth, getGrowthCopyDir } from './plan.ts';

const MIB = 2 ** 20;
/** An empty MongoDB takes several hundred MiB for its journal. */
const SPARE_BYTES = 1024 * MIB;
const CONNECT_TIMEOUT_S = 5;
const STATE_DIRS = PARTS.map((part) => `${STATE_ROOT}/${part}`).join(' ');

type GrowthEvidence = {
  records: readonly HostRecord[];
  installed: readonly InstalledInstance[];
  /** The files in `secrets` whose value on the hosts will change. */
  replaced: readonly string[];
  isUpgrade: boolean;
};

/** The usual checks, for hosts whose layout changes and whose nats-server must be able to load the first host's streams. */
export async function runGrowthPreflight(site: Installation): Promise<ReleaseLocation> {
  // NATS is stopped once the data has been copied. Before that, `checkGrowth` reports why it doesn't answer.
  const version = await checkNatsVersion(toSingleHost(site, []), 'nats', String(site.hosts[0])).catch(
    () => '',
  );
  const [minNatsVersion] = /^\d+\.\d+/u.exec(version) ?? [SERVER_PROGRAMS.nats.minVersion];
  const release = await runPreflightChecks({ ...site, minNatsVersion }, true);
  assertNatsCanLoad(site, minNatsVersion);
  return release;
}

/** Refuses the changes that need a run of their own. @throws ColonnadeError `misconfigured` */
export function assertOnlyGrowing(
  site: Installation,
  { installed, replaced, isUpgrade }: Omit<GrowthEvidence, 'records'>,
): void {
  const [missingHost] = site.missing.keys();
  if (missingHost !== undefined)
    throw createGrowthRefusal(`${missingHost} is unreachable, and growing needs every host`);
  const dropsExchange = !site.config.exchange && installed.some(({ part }) => part === 'exchange');
  const changesIssuer = changesIdentityIssuer(site, installed);
  const changes = [
    ...(isUpgrade ? [`upgrade to ${site.version}`] : []),
    ...replaced.map((name) => `replace ${name}`),
    ...(changesIssuer ? ["change the API's address, which ends every workload identity"] : []),
    ...(dropsExchange ? ['remove the exchange'] : []),
  ];
  if (changes.length > 0)
    throw createGrowthRefusal(
      `one run cannot both grow and ${changes[0]}. Do one after the other, starting with only ${site.hosts[0]} in "hosts"`,
    );
}

/** Changes nothing. @throws ColonnadeError `misconfigured` with every problem that it finds */
export async function checkGrowth(
  site: Installation,
  growth: Growth,
  evidence: GrowthEvidence,
): Promise<void> {
  if (growth.phase === 'starting') return;
  assertOnlyGrowing(site, evidence);
  if (growth.phase === 'loading') await readGrowthCopy(site, growth.mark);
  if (growth.phase === 'copying' || !(await isEstateRestored(site, getGrowthCopyDir(site))))
    await requireEmptyDatabase(site);
  if (growth.phase === 'loading') return;
  if (isOccupied(getGrowthCopyDir(site)))
    throw createGrowthRefusal(
      `${getGrowthCopyDir(site)} is not empty, and growing needs that folder. Move it away, or delete it if an earlier attempt left it`,
    );
  const problems = await Promise.all([
    findUnmovableFolders(site),
    findSourceProblems(toSingleHost(site, evidence.installed)),
    findUsedHosts(site, evidence.records.slice(1)),
    findWrongClocks(site),
    findSpaceProblems(site),
    findBlockedPorts(site),
  ]);
  if (problems.flat().length > 0) throw createGrowthRefusal(problems.flat().join('; '));
}

async function findSourceProblems(source: Installation): Promise<string[]> {
  const advice = `Fix that with only ${source.hosts[0]} in "hosts" first`;
  try {
    await listAllStreams(source);
    await checkStreamChanges(source);
    const [fault] = (await surveyVitals(source)).flatMap(
      ({ installation_fault }) => installation_fault ?? [],
    );
    return fault === undefined ? [] : [`${fault.title}. ${advice}`];
  } catch (error) {
    return [`NATS on ${source.hosts[0]}: ${getErrorMessage(error)}. ${advice}`];
  }
}

/** Data that was only partly loaded has never been used, so it may be moved aside. */
async function findUsedHosts(site: Installation, records: readonly HostRecord[]): Promise<string[]> {
  const problems: string[] = [];
  for (const { host, restore } of records)
    if (restore?.phase !== 'loading' && (await hasState(site, host)))
      problems.push(
        `${host} has data already. If you don't need it, stop Colonnade there, and move /etc/colonnade and ${STATE_ROOT} away`,
      );
  return problems;
}

/** A mount point would stop the run while the services are down. Moving a link aside would put the data on another disk. */
async function findUnmovableFolders(site: Installation): Promise<string[]> {
  const host = String(site.hosts[0]);
  const script = `for dir in ${STATE_DIRS}; do if [ -L $dir ] || mountpoint -q $dir; then echo $dir; fi; done`;
  return ((await runOnHost(site, host, script)).match(/\S+/gu) ?? []).map(
    (dir) =>
      `${dir} on ${host} is a mount point or a link, so it cannot be moved aside. Make it an ordinary folder, and mount the disk at ${STATE_ROOT}`,
  );
}

async function findWrongClocks(site: Installation): Promise<string[]> {
  const check = (host: string) =>
    checkClock(site, host).then(
      () => [],
      (error) => `${host}: ${getErrorMessage(error)}`,
    );
  return (await Promise.all(site.hosts.map(check))).flat();
}

/** The first host keeps its old data too, but that is already on its disk. */
async function findSpaceProblems(site: Installation): Promise<string[]> {
  const sizeScript = `du -skcD ${STATE_DIRS} 2>/dev/null | tail -n 1`;
  const dataBytes = Number.parseInt(await runOnHost(site, String(site.hosts[0]), sizeScript), 10) * 1024;
  const describe = (place: string, freeBytes: number, neededBytes: number) =>
    freeBytes < neededBytes
      ? `${place} has ${Math.floor(freeBytes / MIB)} MiB free, and needs ${Math.ceil(neededBytes / MIB)} MiB`
      : [];
  const freeScript = `dir=${STATE_ROOT}; until [ -d $dir ]; do dir=$(dirname $dir); done; df -k --output=avail $dir | sed 1d`;
  const onHosts = site.hosts.map(async (host) =>
    describe(host, Number(await runOnHost(site, host, freeScript)) * 1024, 2 * dataBytes + SPARE_BYTES),
  );
  const onThisMachine = [site.dir, tmpdir()].flatMap((dir) => {
    const { bavail, bsize } = statfsSync(dir);
    return describe(`${dir} on this machine`, bavail * bsize, 2 * dataBytes);
  });
  return [...(await Promise.all(onHosts)).flat(), ...onThisMachine];
}

type Target = { host: string; port: number };

/** Nothing listens on most of these ports yet, so a refused connection shows that the path is open. */
async function findBlockedPorts(site: Installation): Promise<string[]> {
  const ports = listInstances(site, [...THIRD_PARTY_SERVERS, 'proxy']).flatMap((instance) =>
    listInstancePorts(site, instance)
      .filter(({ isLoopback }) => !isLoopback)
      .map(({ number, key }) => ({ host: instance.host, port: number, isForClients: key === instance.part })),
  );
  const describe = (from: string, blocked: readonly Target[]) =>
    [...Map.groupBy(blocked, ({ host }) => host)].map(
      ([host, targets]) =>
        `${from} cannot reach TCP ports ${targets.map(({ port }) => port).join(', ')} on ${host}`,
    );
  const fromHosts = site.hosts.map(async (host) => {
    const peerPorts = ports.filter((target) => target.host !== host && target.port !== site.ports.proxy);
    return describe(host, await listBlockedFromHost(site, host, peerPorts));
  });
  const clientPorts = ports.filter(({ isForClients }) => isForClients);
  const [problems, isOpen] = await Promise.all([
    Promise.all(fromHosts),
    Promise.all(clientPorts.map(isPathOpen)),
  ]);
  return [
    ...problems.flat(),
    ...describe(
      'this machine',
      clientPorts.filter((_, index) => !isOpen[index]),
    ),
  ];
}

async function listBlockedFromHost(
  site: Installation,
  host: string,
  targets: readonly Target[],
): Promise<Target[]> {
  const toPath = (target: Target) => `${target.host}/${target.port}`;
  const script = `command -v bash >/dev/null || exit 0
for target in ${targets.map(toPath).join(' ')}; do
  { reason=$(LC_ALL=C timeout ${CONNECT_TIMEOUT_S} bash -c ': </dev/tcp/$0' $target 2>&1) || case $reason in *refused*) ;; *) echo $target ;; esac; } &
done; wait`;
  const blocked = (await runOnHost(site, host, script)).split('\n');
  return targets.filter((target) => blocked.includes(toPath(target)));
}

async function isPathOpen({ host, port }: Target): Promise<boolean> {
  const socket = connect(port, host);
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_S * 1000) });
    return true;
  } catch (error) {
    // A name with several addresses gives one error for each.
    const errors: NodeJS.ErrnoException[] = error instanceof AggregateError ? error.errors : [error];
    return errors.some(({ code }) => code === 'ECONNREFUSED');
  } finally {
    socket.destroy();
  }
}
