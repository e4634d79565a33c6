// Migrating the store locks out the processes of other releases, so a new pillar-api serves nothing until they are gone.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type Bus, connectService } from '@colonnade/bus';
import { ColonnadeError, PROBLEM_MEDIA_TYPE } from '@colonnade/contracts';
import { canRunBeside, UPGRADE_ORDER } from '@colonnade/contracts/handover';
import { compareVersions } from '@colonnade/contracts/versions';
import { type EstateLocation, needsMigration, readRankInputs } from '@colonnade/estate-store';
import { getEstateLocation } from '@colonnade/estate-store/settings';
import { assertMigrationKeepsValues, describeMigrationChanges } from '@colonnade/merge';
import { createMetrics, type Logger } from '@colonnade/service-kit';
import { poll } from '@colonnade/service-kit/retry';
import { VERSION } from '@colonnade/service-kit/version';
import type { PillarApiConfig } from '../config.ts';
import { toProblem } from '../http/problem.ts';
import { requireOwnStore } from '../installation/own-store.ts';

/** A process whose NATS server has fallen silent takes about eight seconds to reconnect to another. */
const QUIET_MS = 10_000;
/** Time also passes while this process stalls, which can make it miss the replies to a listing. */
const QUIET_LISTINGS = 4;
const POLL = { timeoutMs: Number.POSITIVE_INFINITY, pause: 250 };
const MIGRATING = `Colonnade is being upgraded to ${VERSION}, and is about to migrate its store. Try again in a moment`;
const RANK_WAY_FORWARD =
  'Fix these records through a pillar-api of the previous release, which still works with this store, and then start this one again';

/** It is ready, so that a rollout continues with the next process, but unfit, so that proxies prefer the others. */
const PROBE_RESPONSES = new Map<string, object>([
  ['/readyz', { ok: true, checks: [] }],
  ['/healthz', { ok: true, unfit: true }],
]);

/**
 * Resolves once the store may be opened.
 * @returns the server that answers in the meantime, which holds pillar-api's port until it is disposed of
 * @throws AbortError if `signal` is aborted, or ColonnadeError if NATS or the store can't be used
 */
export async function waitForHandover(
  config: PillarApiConfig,
  logger: Logger,
  signal: AbortSignal | undefined,
): Promise<AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const location = getEstateLocation(config);
  if (!(await needsMigration(location))) return stack.move();
  // Fail before becoming ready, so that a rollout keeps the old processes, through which the records can be fixed.
  if (!config.storeRestored) assertMigrationKeepsValues(await readRankInputs(location), RANK_WAY_FORWARD);
  const metrics = createMetrics('pillar-api');
  await using bus = await connectService('pillar-api', config, logger, metrics);
  if (!config.storeRestored) await requireOwnStore(location, bus);
  let reason = MIGRATING;
  stack.use(await startWaitingServer(config, () => reason));
  let quietSinceMs = performance.now();
  let quietListings = 0;
  await poll({ ...POLL, signal }, async () => {
    const blocker = await describeBlocker(bus);
    if (blocker !== undefined) {
      if (blocker !== reason) logger.warn({ reason: blocker }, 'waiting to start');
      quietSinceMs = performance.now();
    }
    quietListings = blocker === undefined ? quietListings + 1 : 0;
    reason = blocker ?? MIGRATING;
    return quietListings >= QUIET_LISTINGS && performance.now() - quietSinceMs >= QUIET_MS;
  });
  signal?.throwIfAborted();
  // The old processes may have written since, and another new one may have migrated the store.
  if (await needsMigration(location)) {
    if (config.storeRestored) await logRankChanges(location, logger);
    else assertMigrationKeepsValues(await readRankInputs(location), RANK_WAY_FORWARD);
  }
  return stack.move();
}

/** Nothing may refuse a restore. */
async function logRankChanges(location: EstateLocation, logger: Logger): Promise<void> {
  const changes = await readRankInputs(location)
    .then(describeMigrationChanges)
    .catch(() => []);
  for (const change of changes) logger.warn({ change }, 'the migration changes a value');
}

async function describeBlocker(bus: Bus): Promise<string | undefined> {
  const services = await bus
    .listServices()
    // An empty listing means nothing if the connection was lost meanwhile.
    .then((listed) => bus.ping().then(() => listed))
    .catch(() => undefined);
  if (services === undefined)
    return `The upgrade to ${VERSION} is waiting for NATS, to see which versions are running`;
  const behind = services.filter(
    ({ name, version }) =>
      UPGRADE_ORDER.some((service) => service === name) && compareVersions(version, VERSION) < 0,
  );
  if (behind.length === 0) return undefined;
  const names = [...new Set(behind.map(({ name, version }) => `${name} ${version}`))].join(', ');
  return behind.every(({ version }) => canRunBeside(version))
    ? `The upgrade to ${VERSION} is waiting for ${names}. pillar-api serves again once they are upgraded too`
    : `${VERSION} cannot run beside ${names}. Stop every service, and then start them all with ${VERSION}`;
}

async function startWaitingServer(
  { httpHost, httpPort }: PillarApiConfig,
  getReason: () => string,
): Promise<AsyncDisposable> {
  const server = createServer(({ url = '' }, response) => {
    const probe = PROBE_RESPONSES.get(url.split('?', 1)[0] ?? '');
    const body = probe ?? toProblem(new ColonnadeError('unavailable', getReason()), randomUUID());
    const headers = probe
      ? { 'content-type': 'application/json' }
      : { 'content-type': PROBLEM_MEDIA_TYPE, 'retry-after': '5' };
    // A connection that was kept alive would be reset when the real server takes the port.
    response.writeHead(probe ? 200 : 503, { ...headers, connection: 'close' }).end(JSON.stringify(body));
  });
  await once(server.listen(httpPort, httpHost), 'listening');
  return {
    async [Symbol.asyncDispose]() {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}
