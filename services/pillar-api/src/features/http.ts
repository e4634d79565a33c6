import { createOpsRoutes, readPrivateText } from '@colonnade/service-kit';
import { createTokenUseRecorder } from '../auth/token-use.ts';
import { createWorkloadAuthenticator } from '../auth/workload.ts';
import { registerCookieRoutes } from '../console/cookie-routes.ts';
import { serveConsole } from '../console/serve.ts';
import { createApp } from '../http/app.ts';
import { createApiAuditPlugin, recordSuppressedDenials } from '../http/audit.ts';
import type { DenialLimit } from '../http/denials.ts';
import { createDenialLimit } from '../http/denials.ts';
import { discoveryRoutes } from '../identity/discovery.ts';
import { httpJobs } from '../jobs.ts';
import { openApiRoutes } from '../openapi/serve.ts';
import { implementPublishAndPull } from '../routes/events.ts';
import { registerRefusalCounter } from '../service-events/count-refusals.ts';
import type { ApiFeature } from './api.ts';
import { type BaseContext, SERVICE } from './base.ts';
import type { EventsFeature } from './events.ts';

/** Adds the limit on denied requests, and the job that records those beyond it. */
export function addDenialLimit({ stack, config, auditor, telemetry, jobs }: BaseContext): DenialLimit {
  const denials = stack.use(
    createDenialLimit({
      perMinute: config.denialsPerMinute,
      report: (summary) =>
        recordSuppressedDenials(auditor, SERVICE.name, summary).catch((error) =>
          telemetry.suppressionAuditFailed({ total: summary.total, error }),
        ),
    }),
  );
  jobs.add(httpJobs({ denials }));
  return denials;
}

type HttpFeatures = { eventsFeature: EventsFeature; api: ApiFeature | undefined; denials: DenialLimit };

/** @returns the URL that the server listens on */
export async function serveHttp(
  base: BaseContext,
  { eventsFeature, api, denials }: HttpFeatures,
): Promise<string> {
  const {
    stack,
    config,
    store,
    kms,
    keys,
    oidc,
    rates,
    auditor,
    auditTelemetry,
    health,
    metrics,
    isRetired,
  } = base;
  const audit = stack.use(createApiAuditPlugin({ auditor, auditTelemetry, mode: config.auditMode, store }));
  const publicUrl = base.signInSetup.signInSettings?.url;
  const app = createApp({
    authenticator: {
      store,
      oidc,
      workloads: createWorkloadAuthenticator(store, keys),
      recordUse: createTokenUseRecorder(store),
      isBootstrapRetired: isRetired,
      teams: base.signInSetup.signInSettings?.teams,
    },
    healthToken: config.healthTokenFile && readPrivateText(config.healthTokenFile, 'HEALTH_TOKEN_FILE'),
    publicUrl,
    rates,
    routes: api?.routes ?? implementPublishAndPull({ ...base, ...eventsFeature, estate: { store } }),
    isForEvents: api === undefined,
    opsRoutes: [...createOpsRoutes(health, metrics), ...openApiRoutes(), ...discoveryRoutes(keys)],
    metricsAnonymous: config.metricsAnonymous,
    denials,
    audit,
    trustedProxies: config.trustedProxies,
    telemetry: base.telemetry,
    requestBudgetMs: config.requestBudgetMs,
  });
  registerRefusalCounter(app, base.telemetry);
  if (api !== undefined) {
    serveConsole(app, config);
    registerCookieRoutes(app, { estate: api.estate, kms }, publicUrl);
  }
  stack.defer(() => app.close());
  // Closing the app waits for open responses, so change streams and waiting requests must end first.
  stack.use(api?.servicePillars);
  stack.use(api?.changes);
  stack.defer(eventsFeature.stop);
  const url = await app.listen({ host: config.httpHost, port: config.httpPort });
  stack.defer(() => health.setDraining());
  return url;
}
