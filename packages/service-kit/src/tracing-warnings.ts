import { AsyncLocalStorage } from 'node:async_hooks';
import { clipText } from '@colonnade/contracts';
import { createRateLimiter } from './rate-limiter.ts';
import type { Logger } from './telemetry.ts';

const REASON_CHARACTERS = 200;

/** Logs the SDK's complaints as one short line a minute, because a broken collector fails every batch. */
export function createTracingWarner(logger: Pick<Logger, 'warn'>): (complaint: unknown) => void {
  const lines = createRateLimiter({ perMinute: 1, burst: 1 });
  // An export runs in the context of whichever request began its batch, but isn't part of that trace.
  return AsyncLocalStorage.bind((complaint: unknown) => {
    if (lines.take('line').allowed)
      logger.warn({ reason: clipText(reasonOf(String(complaint)), REASON_CHARACTERS) }, 'tracing failed');
  });
}

/** The SDK reports an error as JSON, with its stack, and anything else as a sentence. */
function reasonOf(complaint: string): string {
  try {
    const { code, message } = JSON.parse(complaint);
    return [code, message].filter(Boolean).join(' ') || complaint;
  } catch {
    return complaint;
  }
}
