import { LIMITS } from '@colonnade/contracts';
import { BACKUP_PROBLEM, DISK_PROBLEM, TOKEN_PROBLEM, WEBHOOK_PROBLEM } from '@colonnade/health';
import { findCallerApproverGroups } from '../approvals/approver-groups.ts';
import { parseEventId } from '../estate/live-feed/stream.ts';
import { decodeInput } from '../http/body.ts';
import { hasPreference } from '../http/prefer.ts';
import { type DecodedOperationPart, getOperation, implement, type Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';

/** The thresholds of `health`, under the names that `colonnade limits` shows. */
const HEALTH_LIMITS = {
  healthWarningMs: TOKEN_PROBLEM.limits.leftMs,
  freeDiskBytes: DISK_PROBLEM.limits.freeBytes,
  backupAgeMs: BACKUP_PROBLEM.limits.ageMs,
  healthWebhookMs: WEBHOOK_PROBLEM.limits.failingMs,
  // These two keep their last values. `health` now judges a backlog by its age, and counts all failed minions.
  healthBacklog: 10_000,
  failedMerges: 100,
};

/** Routes that support user interfaces: the change stream, the caller's identity and the limits. */
export function selfRoutes({ changes, config, estate, signInSettings }: RouteDeps): readonly Route[] {
  return [
    changesRoute(changes),
    implement('GET /whoami', async ({ principal }) => {
      const { sub, tokenId, estateWideRoles, access, permissions } = principal;
      const body = {
        sub,
        token_id: tokenId ?? null,
        roles: [...estateWideRoles],
        scoped_roles: [...access.scoped],
        ...(access.teams.length > 0 && {
          team_roles: access.teams.map(({ role, team }) => ({ role, team })),
          teams: Object.fromEntries(access.teams.map(({ role: _, team, ...owned }) => [team, owned])),
        }),
        approver_groups: await findCallerApproverGroups(estate.store, principal, signInSettings),
        permissions: [...permissions].sort(),
        identity: principal.identity,
        made_by: principal.madeBy,
      };
      return { body };
    }),
    implement('GET /limits', async () => {
      const rates = {
        requests_per_minute: config.requestsPerMinute,
        requests_burst: config.requestsBurst,
        denials_per_minute: config.denialsPerMinute,
        events_per_minute: config.eventsPerMinute,
        change_streams: LIMITS.changeStreams,
      };
      return { body: { limits: { ...LIMITS, ...HEALTH_LIMITS }, rates } };
    }),
  ];
}

/**
 * Streams server-sent events: `ready` first, then `changed` with the keys to reload, or `reset` if everything must be
 * reloaded. Last-Event-ID resumes where an earlier stream ended.
 */
function changesRoute(changes: RouteDeps['changes']): Route {
  const operation = getOperation('GET /changes');
  return {
    operation,
    audit: { longRunning: true },
    async run(request, reply, principal) {
      const { once } = decodeInput(operation.query, request.query) as DecodedOperationPart<
        'GET /changes',
        'query'
      >;
      const since = parseEventId(request.headers['last-event-id']);
      reply.header('content-type', 'text/event-stream; charset=utf-8');
      // A buffering proxy would delay changes until the next heartbeat.
      reply.header('x-accel-buffering', 'no');
      if (request.method === 'HEAD') return '';
      if (once === 'true') return changes.readOnce(principal, since);
      return changes.open(principal, since, hasPreference(String(request.headers.prefer), 'clock'));
    },
  };
}
