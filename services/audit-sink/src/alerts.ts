import type { Bus, DurableMessage } from '@colonnade/bus';
import {
  AUDIT_ALERT_SUBJECT,
  AUDIT_BACKENDS,
  type AuditAlertKind,
  buildAuditAlert,
  encode,
  startCall,
  zCloudEvent,
} from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { Telemetry } from './telemetry.ts';

const BUDGET_MS = 2000;

export type AlertQueue = {
  raise(alert: AuditAlertKind, backend: string, details: Value): void;
  /**
   * Publishes the alerts that are not in the stream yet.
   * @throws ColonnadeError `bus_unavailable`
   */
  publish(): Promise<void>;
};

/**
 * Queues each alert until the stream has stored it. An alert has the same message ID on every attempt and every
 * replica, so the stream drops any repeats within its two-minute duplicate window.
 * @param wake wakes the job that calls `publish`
 */
export function createAlertQueue(bus: Pick<Bus, 'publishDurable'>, wake: () => void): AlertQueue {
  const unpublished = new Map<string, DurableMessage>();
  return {
    raise(alert, name, details) {
      const backend = AUDIT_BACKENDS.find((candidate) => candidate === name);
      if (backend === undefined) return;
      const msgId = `${alert}:${backend}`;
      const payload = encode(zCloudEvent, buildAuditAlert(alert, backend, details));
      unpublished.set(msgId, { subject: AUDIT_ALERT_SUBJECT, msgId, payload, allowDuplicate: true });
      wake();
    },
    async publish() {
      for (const [key, message] of unpublished) {
        await bus.publishDurable(message, startCall(BUDGET_MS));
        unpublished.delete(key);
      }
    },
  };
}

/** Wraps the telemetry so that it also raises alerts for problems that operators need to know about. */
export function withAlerts(telemetry: Telemetry, { raise }: Pick<AlertQueue, 'raise'>): Telemetry {
  return {
    ...telemetry,
    backlogAlert(backend, waiting, ratio) {
      telemetry.backlogAlert(backend, waiting, ratio);
      raise('backlog', backend, { waiting: BigInt(waiting), percent: BigInt(Math.round(ratio * 100)) });
    },
    backendFailing(backend, error) {
      telemetry.backendFailing(backend, error);
      raise('backend_failing', backend, { code: getErrorCode(error) });
    },
    gapRefused(gap) {
      telemetry.gapRefused(gap);
      raise('gap_refused', gap.backend, { from: BigInt(gap.from), to: BigInt(gap.to) });
    },
    gapWritten(gap) {
      telemetry.gapWritten(gap);
      const { reason, from, to, count } = gap;
      raise('gap', gap.backend, { reason, from: BigInt(from), to: BigInt(to), count: BigInt(count) });
    },
  };
}

/** Returns only the code, such as `ENOSPC`, because a message may reveal more than event subscribers should see. */
function getErrorCode(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  return typeof code === 'string' ? code : 'unknown';
}
