import type { Inbox } from '@colonnade/bus';
import { isFromFuture, LIMITS } from '@colonnade/contracts';

/**
 * A webhook's recent results. They are stored with the inbox, so that every pillar-api can show them and a pause
 * survives a restart.
 */
export type WebhookState = {
  url: string;
  error?: { why: string; atMs: number };
  successMs?: number;
  /** The first failure since the last success. */
  failingSinceMs?: number | undefined;
  pausedUntilMs?: number;
  /** The latest time to which the webhook has delayed an event. */
  delayedUntilMs?: number;
};

/** State recorded for a different URL is ignored. */
export async function readWebhookState(inbox: Inbox, url: string): Promise<WebhookState> {
  const storedState: Partial<WebhookState> = JSON.parse((await inbox.readWebhookState()) ?? '{}');
  return storedState.url === url ? { ...storedState, url } : { url };
}

export function writeWebhookState(inbox: Inbox, state: WebhookState): Promise<void> {
  return inbox.writeWebhookState(JSON.stringify(state));
}

export function isWebhookPaused({ pausedUntilMs = 0 }: WebhookState): boolean {
  return pausedUntilMs > Date.now() && !isBeyondMaxPause(pausedUntilMs);
}

/** A time beyond the longest pause was recorded under a wrong date. */
export function isBeyondMaxPause(timeMs: number): boolean {
  return isFromFuture(timeMs - LIMITS.webhookPauseMs);
}

/** Resumes delivery. The job that posts events notices within a second. */
export async function resumeWebhook(inbox: Inbox, url: string): Promise<void> {
  const state = await readWebhookState(inbox, url);
  if (isWebhookPaused(state)) await writeWebhookState(inbox, { ...state, pausedUntilMs: 0 });
}
