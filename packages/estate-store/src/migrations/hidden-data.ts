// Up to 0.7.0, new data was stored where older releases wouldn't notice it. These conversions serve both stores, and
// leave a row that is already converted as it is.
import type { RepositoryScope } from '@colonnade/contracts';
import { readTraceContext, type TraceContext } from '@colonnade/contracts/basics';
import type { Value } from '@colonnade/value';
import type { RepositoryRecord } from '../records/records.ts';
import { packValueAsText, unpackValueText } from '../records/value-text.ts';

/** The note whose reason was the installation's mark. */
export const INSTALLATION_NOTE_ID = 'installation';
/** The lease whose holder was the last date. */
export const DATE_LEASE = 'last-date';
/** A service was expected while a lease of this prefix and its name was alive. */
export const EXPECTATION_LEASE_PREFIX = 'expect-';

/** Takes a team's selection from behind its decoy, and the salt out of the webhook's URL. */
export function convertSubscription(text: string): string {
  const { teamWants, ...stored } = JSON.parse(text);
  const wants = teamWants ?? stored.wants;
  const fragment = stored.rotation && `#${stored.rotation.salt}`;
  if (fragment && wants.webhook?.endsWith(fragment)) wants.webhook = wants.webhook.slice(0, -fragment.length);
  return JSON.stringify({ ...stored, wants });
}

/**
 * Takes the trace context out of an event's data, where its state followed the `traceparent`.
 * @returns undefined if the data has none
 */
export function convertEventData(
  text: string,
): { data: string; trace: TraceContext | undefined } | undefined {
  const { traceparent, ...data } = (unpackValueText(text) ?? {}) as { readonly [key: string]: Value };
  if (typeof traceparent !== 'string') return undefined;
  const tracestate = traceparent.split('-').slice(4).join('-');
  return { data: packValueAsText(data), trace: readTraceContext({ traceparent, tracestate }) };
}

type ScopeTicks = RepositoryRecord['scopeTicks'];

/** 0.6.0 had no ticks for scopes. After a rollback, it changed the scopes without updating the ticks or the team. */
export function convertRepository(
  owns: readonly RepositoryScope[],
  ownsSince: number,
  stored: ScopeTicks | { asOf: number; scopes: ScopeTicks } | undefined,
): { scopeTicks: ScopeTicks; keepsTeam: boolean } {
  const keepsTeam = owns.length === 0;
  if (stored !== undefined && !('asOf' in stored)) return { scopeTicks: stored, keepsTeam };
  if (stored?.asOf === ownsSince) return { scopeTicks: stored.scopes, keepsTeam };
  return { scopeTicks: owns.map((scope) => ({ ...scope, since: ownsSince })), keepsTeam };
}
