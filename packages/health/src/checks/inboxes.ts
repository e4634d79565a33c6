import type { Inbox } from '@colonnade/bus';
import { LIMITS } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import { buildUnresponsiveFinding, formatPercentFull, type HealthFinding } from '../findings.ts';
import { SERVICE_PROBLEM } from './services.ts';
import { WEBHOOK_PROBLEM } from './webhook.ts';

const INBOX_PROBLEM = {
  name: 'inbox',
  kind: 'stream',
  needs: ['store', 'exchange'],
  limits: { usedShare: 0.7 },
  when: "a subscriber's inbox is {usedShare} full",
  alert: 'InboxFills',
  summary: 'The inbox of @ is nearly full.',
  remedy:
    'Run `colonnade subscription get SERVICE` to see what fills the inbox, and get the subscriber running again. If one type keeps failing, `colonnade health` names it, and you can [discard it](../automation/events.md#retries-dead-letters-and-gaps). If the service has been retired, run `colonnade subscription delete SERVICE`, which also deletes its waiting events and dead letters.',
} as const satisfies ProblemDefinition;

const DEAD_LETTERS_PROBLEM = {
  name: 'dead_letters',
  kind: 'stream',
  needs: ['store', 'exchange'],
  when: 'a subscriber has dead letters',
  alert: 'SubscriberHasDeadLetters',
  summary: '@ has dead letters.',
  remedy:
    'List them with `colonnade events dead --subscriber SERVICE`. Fix the subscriber, and then [replay or discard them](../automation/events.md#retries-dead-letters-and-gaps).',
} as const satisfies ProblemDefinition;

export const inboxesCheck: HealthCheck = {
  name: 'inbox',
  part: 'exchange',
  defines: [INBOX_PROBLEM, DEAD_LETTERS_PROBLEM, WEBHOOK_PROBLEM],
  run: ({ subscribers }) => subscribers?.findings,
};

type InboxUsage = Awaited<ReturnType<Inbox['readUsage']>>;

/** An inbox is briefly missing while it is being created or replaced. */
export function checkMissingInbox(service: string, missingMs: number): HealthFinding[] {
  if (missingMs < SERVICE_PROBLEM.limits.inboxMissingMs) return [];
  const about = `The inbox of ${service}`;
  const detail =
    'Its subscriber gets no events. Check the log of pillar-api to see why it does not create the inbox.';
  return [buildUnresponsiveFinding(about, `${about} is missing`, detail)];
}

/** @param findFailingType is called only if failed events threaten to fill the inbox */
export async function checkInboxUsage(
  about: string,
  { events, untried, dead, bytes }: InboxUsage,
  inboxEvents: number,
  findFailingType: () => Promise<string | undefined>,
): Promise<HealthFinding> {
  const failed = events - untried + dead;
  const failedShare = failed / (inboxEvents * LIMITS.failedPerInboxEvent);
  const bytesShare = bytes / LIMITS.inboxBytes;
  const usedShare = Math.min(1, Math.max(untried / inboxEvents, failedShare, bytesShare));
  const isFailing =
    Math.max(failedShare, failed > untried ? bytesShare : 0) >= INBOX_PROBLEM.limits.usedShare;
  const type = isFailing ? await findFailingType() : undefined;
  const advice =
    type === undefined
      ? `"colonnade subscription get ${about}" shows what fills it.`
      : `The type that fails most is ${type}. Fix the subscriber, or give up on those events with "colonnade events discard ${about} --type ${type} --retrying".`;
  const problem = {
    urgency: usedShare === 1 ? 'now' : 'soon',
    title: `The inbox of ${about} is ${usedShare === 1 ? 'full' : formatPercentFull(usedShare)}`,
    detail: `While it is full, new events wait for room, and are lost if they expire first. ${advice}`,
  } as const;
  return {
    check: INBOX_PROBLEM.name,
    about,
    usedShare,
    problem: usedShare >= INBOX_PROBLEM.limits.usedShare ? problem : undefined,
  };
}

export function checkDeadLetters(about: string, { dead }: InboxUsage): HealthFinding[] {
  if (dead === 0) return [];
  const title = `The subscriber ${about} has dead letters`;
  const detail = `"colonnade events dead --subscriber ${about}" lists them. Replay or discard them.`;
  return [{ check: DEAD_LETTERS_PROBLEM.name, about, problem: { urgency: 'soon', title, detail } }];
}
