import type { Inbox } from '@colonnade/bus';

/** How a webhook has answered. Its inbox keeps this, so that every pillar-api can show it and a pause survives a restart. */
export type WebhookState = {
  url: string;
  error?: { why: string; atMs: number };
  successMs?: number;
  /** The first failure since the last success. */
  failingSinceMs?: number | undefined;
  pausedUntilMs?: number;
};

/** What is known of another URL does not count. */
export async function readWebhookState(inbox: Inbox, url: string): Promise<WebhookState> {
  const kept: Partial<WebhookState> = JSON.parse((await inbox.readWebhookState()) ?? '{}');
  return kept.url === url ? { ...kept, url } : { url };
}

export function writeWebhookState(inbox: Inbox, state: WebhookState): Promise<void> {
  return inbox.writeWebhookState(JSON.stringify(state));
}

export function isPaused({ pausedUntilMs = 0 }: WebhookState): boolean {
  return pausedUntilMs > Date.now();
}

/** Lets requests go on. The job that posts them sees it within a second. */
export async function endPause(inbox: Inbox, url: string): Promise<void> {
  const state = await readWebhookState(inbox, url);
  if (isPaused(state)) await writeWebhookState(inbox, { ...state, pausedUntilMs: 0 });
}
