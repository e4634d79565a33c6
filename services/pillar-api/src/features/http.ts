import { opsRoutes } from '@colonnade/service-kit';
import { createTokenUse } from '../auth/token-use.ts';
import { createWorkloads } from '../auth/workload.ts';
import { serveCookie } from '../console/cookie-routes.ts';
import { serveConsole } from '../console/serve.ts';
import { createApp } from '../http/app.ts';
import { createAudit, recordSuppressed } from '../http/audit.ts';
import type { DenialLimit } from '../http/denials.ts';
import { createDenialLimit } from '../http/denials.ts';
import { discoveryRoutes } from '../identity/discovery.ts';
import { httpJobs } from '../jobs.ts';
import { openApiRoutes } from '../openapi/serve.ts';
import { publishAndPull } from '../routes/events.ts';
import { countRefusals } from '../service-events/count-refusals.ts';
import type { ApiFeature } from './api.ts';
import { type Base, SERVICE } from './base.ts';
import type { EventsFeature } from './events.ts';

/** Adds the limit on denied requests, and the job that records those beyond it. */
export function addDenialLimit({ stack, config, auditor, events, jobs }: Base): DenialLimit {
  const denials = stack.use(
    createDenialLimit({
      perMinute: config.denialsPerMinute,
      report: (summary) =>
        recordSuppressed(auditor, SERVICE.name, summary).catch((error) =>
          events.suppressedUnrecorded({ total: summary.total, error }),
        ),
    }),
  );
  jobs.add(httpJobs({ denials }));
  return denials;
}

type HttpFeatures = { events: EventsFeature; api: ApiFeature | undefined; denials: DenialLimit };

/** @returns the URL that the server listens on */
export async function serveHttp(base: Base, { events, api, denials }: HttpFeatures): Promise<string> {
  const { stack, config, store, kms, keys, oidc, rates, auditor, watch, health, metrics, isRetired } = base;
  const audit = stack.use(createAudit({ auditor, watch, mode: config.auditMode, store }));
  const publicUrl = base.signInSetup.signInSettings?.url;
  const app = createApp({
    authenticator: {
      store,
      oidc,
      workloads: createWorkloads(store, keys),
      noteUse: createTokenUse(store),
      isBootstrapRetired: isRetired,
    },
    publicUrl,
    rates,
    routes: api?.routes ?? publishAndPull({ ...base, ...events, estate: { store } }),
    isForEvents: api === undefined,
    opsRoutes: [...opsRoutes(health, metrics), ...openApiRoutes(), ...discoveryRoutes(keys)],
    metricsAnonymous: config.metricsAnonymous,
    denials,
    audit,
    trustedProxies: config.trustedProxies,
    events: base.events,
    requestBudgetMs: config.requestBudgetMs,
  });
  countRefusals(app, base.events);
  if (api !== undefined) {
    serveConsole(app, config);
    serveCookie(app, { estate: api.estate, kms }, publicUrl);
  }
  stack.defer(() => app.close());
  // Closing the app waits for open responses, so change streams and requests to the exchange must end first.
  stack.use(api?.changes);
  stack.defer(events.stop);
  const url = await app.listen({ host: config.httpHost, port: config.httpPort });
  stack.defer(() => health.setDraining());
  return url;
}
