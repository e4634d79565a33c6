import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { FitnessVerdict } from './fitness/evaluator.ts';
import { coalesceCalls, withTimeout } from './scheduling.ts';
import type { Logger, Metrics } from './telemetry.ts';

type CheckResult = { name: string; ok: boolean; reason?: string };
export type Readiness = { ok: boolean; checks: readonly CheckResult[] };

/**
 * Tracks a service's readiness. Liveness deliberately ignores dependencies: a process that responds is alive, and
 * restarting it won't bring back a store or the bus.
 */
export type ReadinessTracker = {
  /**
   * Adds a check, which fails by throwing an error whose message is safe to show. It should query the dependency itself
   * rather than cached state. Concurrent callers share one run of the check.
   * @param options with `isOptional`, a failure is reported but the service stays ready
   */
  addCheck(name: string, check: () => Promise<void> | void, options?: { isOptional: boolean }): void;
  ready(): Promise<Readiness>;
  /** Permanently marks the service as not ready, because it is shutting down. */
  setDraining(): void;
  /** A process that stands down is not ready, even after its checks have begun to pass again. */
  setFitness(verdict: FitnessVerdict): void;
  isUnfit(): boolean;
};

const CHECK_TIMEOUT_MS = 2000;

export function createReadinessTracker(): ReadinessTracker {
  const checks = new Map<string, () => Promise<void>>();
  const optional = new Set<string>();
  let draining = false;
  let fitness: FitnessVerdict = { problem: undefined, standsDown: false };
  return {
    addCheck(name, check, options) {
      checks.set(
        name,
        coalesceCalls(async () => check()),
      );
      if (options?.isOptional) optional.add(name);
    },
    setDraining: () => {
      draining = true;
    },
    setFitness(verdict) {
      fitness = verdict;
    },
    isUnfit: () => fitness.problem !== undefined,
    async ready() {
      const results = await Promise.all([...checks].map(([name, check]) => runCheck(name, check)));
      if (fitness.standsDown)
        results.push({
          name: 'fitness',
          ok: false,
          reason: `left its work to other processes: ${fitness.problem}`,
        });
      if (draining) results.push({ name: 'draining', ok: false, reason: 'the service is shutting down' });
      return { ok: results.every((result) => result.ok || optional.has(result.name)), checks: results };
    },
  };
}

async function runCheck(name: string, check: () => Promise<void>): Promise<CheckResult> {
  const createTimeoutError = () => new Error(`no answer within ${CHECK_TIMEOUT_MS} ms`);
  try {
    await withTimeout(check(), CHECK_TIMEOUT_MS, createTimeoutError);
    return { name, ok: true };
  } catch (error) {
    return { name, ok: false, reason: error instanceof Error ? error.message : 'failed' };
  }
}

export type OpsResponse = {
  status: number;
  contentType: string;
  body: string;
  headers?: Record<string, string>;
};
/** An extra GET route on the ops server, such as the JWKS. */
export type OpsRoute = { path: string; respond: () => Promise<OpsResponse> | OpsResponse };
export type OpsServer = AsyncDisposable & { url: string };

/** The three routes of every service: liveness, readiness and metrics. */
export function createOpsRoutes(health: ReadinessTracker, metrics: Metrics): readonly OpsRoute[] {
  const json = (status: number, body: object): OpsResponse => ({
    status,
    contentType: 'application/json',
    body: JSON.stringify(body),
  });
  return [
    // Proxies read `unfit` here, because it costs nothing and, unlike `/readyz`, ignores brief failures.
    { path: '/healthz', respond: () => json(200, { ok: true, ...(health.isUnfit() && { unfit: true }) }) },
    {
      path: '/readyz',
      respond: async () => {
        const readiness = await health.ready();
        return json(readiness.ok ? 200 : 503, readiness);
      },
    },
    {
      path: '/metrics',
      respond: async () => ({ status: 200, contentType: metrics.contentType, body: await metrics.render() }),
    },
  ];
}

/**
 * Starts a small HTTP server for liveness, readiness, metrics and other public data. It accepts only GET and HEAD, and
 * never reads request bodies.
 */
export async function createOpsServer(options: {
  host: string;
  port: number;
  health: ReadinessTracker;
  metrics: Metrics;
  logger: Logger;
  extraRoutes?: readonly OpsRoute[];
}): Promise<OpsServer> {
  const routes = [...createOpsRoutes(options.health, options.metrics), ...(options.extraRoutes ?? [])];
  const byPath = new Map(routes.map((route) => [route.path, route]));
  const server = createServer(
    { requestTimeout: 10_000, headersTimeout: 5000, maxHeaderSize: 16_384 },
    (req, res) => {
      void handle(byPath, req, res).catch((error) => {
        options.logger.error({ err: error }, 'ops request failed');
        send(res, { status: 500, contentType: 'application/json', body: '{"code":"internal"}' });
      });
    },
  );
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(options.port, options.host, resolve);
  });
  const { address, port, family } = server.address() as AddressInfo;
  return {
    url: `http://${family === 'IPv6' ? `[${address}]` : address}:${port}`,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise<void>((resolve) => server.close(() => resolve()));
    },
  };
}

async function handle(
  routes: ReadonlyMap<string, OpsRoute>,
  req: IncomingMessage,
  res: ServerResponse,
): Promise<void> {
  const path = (req.url ?? '/').split('?', 1)[0] ?? '/';
  const route = routes.get(path);
  if (route === undefined)
    return send(res, { status: 404, contentType: 'application/json', body: '{"code":"not_found"}' });
  if (req.method !== 'GET' && req.method !== 'HEAD') {
    return send(res, {
      status: 405,
      contentType: 'application/json',
      body: '{"code":"bad_request"}',
      headers: { allow: 'GET, HEAD' },
    });
  }
  send(res, await route.respond());
}

function send(res: ServerResponse, response: OpsResponse): void {
  if (res.headersSent) return;
  res.writeHead(response.status, {
    'content-type': response.contentType,
    'cache-control': 'no-store',
    ...response.headers,
  });
  res.end(response.body);
}
