import { formatPillarName } from '@colonnade/api-client/lookups';
import type { ListItem } from '../../api/client.ts';
import { linkTo } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import type { ActivityEntry } from './entry.ts';

type HookRun = ListItem<'GET /hooks/runs'>;

export const HOOK_RUN_STATUSES = ['error', 'warning', 'ok'] as const;
const LABELS = {
  running: { kind: 'run', verb: 'is running' },
  ok: { kind: 'run', verb: 'ran' },
  warning: { kind: 'soon', verb: 'got a warning from' },
  error: { kind: 'failed', verb: 'failed in' },
} as const;

export function fromHookRun(run: HookRun): ActivityEntry {
  const { run: id, event, begun_at: at, status, results, fault = '', event_id: eventId = '' } = run;
  const outputs = results.map(({ hook, reason, duration_ms, message, stdout }) => [
    hook,
    [`${reason}, ${duration_ms} ms`, message, stdout && `Standard output: ${stdout}`]
      .filter(Boolean)
      .join('\n'),
  ]);
  const troubled = results.filter((result) => result.status !== 'ok');
  const names = (troubled.length > 0 ? troubled : results).map(({ hook }) => hook).join(', ');
  const { kind, verb } = LABELS[status ?? 'running'];
  return {
    id,
    at,
    kind,
    user: 'hook-runner',
    action: `${verb} ${names || 'the hooks'} of`,
    object: event,
    subject: describeSubject(run),
    retry: run.can_retry && { event, retry: id },
    details: {
      Run: id,
      'Event ID': eventId,
      Fault: fault,
      ...Object.fromEntries(outputs),
      'Not run': run.not_run.join(', '),
    },
    generationOfRun: /^generation:(.+?Z):/u.exec(id)?.[1],
  };
}

function describeSubject({ subject, pillar }: HookRun): ActivityEntry['subject'] {
  if (pillar !== undefined) {
    const text = `${formatPillarName(pillar.name)} in ${describeScope(pillar.pillarenv).name}`;
    return { text, link: linkTo(['pillars', pillar.pid]) };
  }
  const [, master, id] = /\/masters\/([^/]+)\/minions\/([^/]+)$/u.exec(subject) ?? [];
  if (master && id) return { text: `${id} on ${master}`, link: linkTo(['minions', master, id]) };
  const proposal = /^\/proposals\/([^/]+)$/u.exec(subject)?.[1];
  if (proposal) return { text: `proposal ${proposal}`, link: linkTo(['proposals', proposal]) };
  return subject === '/generations' ? undefined : { text: subject };
}
