import type { ConnectedExchange, Inbox } from '@colonnade/bus';
import type { EstateStore } from '@colonnade/estate-store';
import { type JobRoundContext, type NextRound, runJobsTogether } from '@colonnade/service-kit/jobs';
import { type InboxFeedDeps, openInboxFeed } from './feed.ts';
import { type InboxUsage, rereadInboxUsage } from './inbox-capacity.ts';
import { openWebhookPush, type WebhookPushDeps } from './push.ts';
import type { RosterStore } from './roster.ts';
import type { StreamScanner } from './scan.ts';
import { type Subscriber, toSubscriber } from './subscriber.ts';

export type DeliveryDeps = InboxFeedDeps &
  WebhookPushDeps & {
    store: RosterStore & Pick<EstateStore, 'getService'>;
    exchange: ConnectedExchange;
  };

/** The longest pause between checks of an inbox. They make up for lost advisories. */
const SWEEP_MS = 60_000;
const SWEEP_REPEAT_MS = 1000;

/**
 * Prepares a subscriber's inbox and runs its jobs, starting at the stored position. They share the inbox, so they fail
 * and restart together.
 * @throws any error from the exchange
 */
export async function serveSubscriber(
  deps: DeliveryDeps & { scan: StreamScanner },
  subscriber: Subscriber,
  round: JobRoundContext,
): Promise<NextRound> {
  const { exchange, scan, store, telemetry } = deps;
  const { service, id, wants } = subscriber;
  const inbox = exchange.getInbox(service);
  // The roster can be a second behind, and preparing the inbox of an ended subscription would delete its successor's.
  const record = await store.getService(service);
  if (record === undefined || toSubscriber(record)?.id !== id) return;
  round.checkLease();
  await inbox.prepare(id);
  using listeners = new DisposableStack();
  const reset = new AbortController();
  listeners.use(inbox.watch((notice) => notice === 'reset' && reset.abort()));
  const signal = AbortSignal.any([round.signal, reset.signal]);
  const usage = await inbox.readUsage();
  if (usage.subscription !== id) return;
  const push =
    wants.webhook === undefined ? undefined : await openWebhookPush(deps, subscriber, wants.webhook, inbox);
  const feed = await openInboxFeed(deps, subscriber, { inbox, usage }, { ...round, signal });
  const sweep = createSweep(inbox, usage, (count) => telemetry.deadLettered(service, count));
  const jobs = {
    fillInbox: { run: feed.fill },
    moveDeadLetters: { run: sweep.run },
    postToWebhook: { run: (jobRound: JobRoundContext) => push?.post(jobRound.signal) },
  };
  telemetry.initSubscriber(service);
  await runJobsTogether(jobs, signal, ({ fillInbox, moveDeadLetters }) => {
    listeners.use(scan.listen((source, summary) => feed.onScanned(source, summary) && fillInbox.wake()));
    listeners.use(inbox.watch(() => sweep.schedule() && moveDeadLetters.wake()));
  });
  // The exchange may have lost events that the position in memory has already passed.
  if (reset.signal.aborted) return { pauseMs: 100 };
  const logFailure = (error: unknown): void => telemetry.failed(error, service);
  await feed.store().catch(logFailure);
  // The exchange refuses a stale position, but it would accept a stale webhook state.
  round.checkLease();
  await push?.store().catch(logFailure);
}

/** Turns events that have used up their attempts into dead letters, and fails if the inbox was replaced. */
function createSweep(inbox: Inbox, usage: InboxUsage, report: (count: number) => void) {
  // It takes two sweeps to find an event whose advisory was lost.
  let remainingSweeps = 2;
  return {
    /**
     * Plans several sweeps, because an advisory can arrive here before the inbox has stored it.
     * @returns whether the job must be woken
     */
    schedule(): boolean {
      const isIdle = remainingSweeps === 0;
      remainingSweeps = 4;
      return isIdle;
    },
    async run(): Promise<NextRound> {
      await rereadInboxUsage(inbox, usage);
      const count = await inbox.deadLetterExhausted();
      if (count > 0) report(count);
      remainingSweeps = Math.max(remainingSweeps - 1, count > 0 ? 1 : 0);
      if (count > 1) return 'more';
      return { pauseMs: remainingSweeps > 0 ? SWEEP_REPEAT_MS : SWEEP_MS * (1 - Math.random() / 2) };
    },
  };
}
