import {
  type MasterStatus,
  type MinionFailureKind,
  type MinionRequestOutcome,
  type StatusSummary,
  zMinionId,
} from '@colonnade/contracts';
import type { EstateStore, MinionStateRow } from '@colonnade/estate-store';

type ReportedFailure = StatusSummary['failures'][number];

/** The causes that Colonnade usually cannot see for itself. Each text follows the name of the master's host. */
const CAUSES: ReadonlyMap<string, readonly [MinionFailureKind, string]> = new Map([
  ['no_merger', ['passing', 'found no merger running']],
  ['redis_unavailable', ['passing', 'could not use Redis']],
  ['timeout', ['passing', 'got no reply in time']],
  ['overloaded', ['passing', 'had too many requests waiting']],
  ['circuit_open', ['passing', 'did not ask, because the bridge had failed repeatedly']],
  ['not_sealed', ['passing', 'got a reply that was not sealed with its bridge_key']],
  ['bad_reply', ['passing', 'could not read the reply']],
  ['misconfigured', ['passing', 'had an invalid option or credential']],
  ['inventory_token', ['refusal', 'could not use the token in its inventory_token_file']],
  ['inventory_unavailable', ['passing', 'could not send the inventory to pillar-api']],
  ['stale_inventory', ['passing', 'could not send the inventory, so the pillar may follow outdated grains']],
]);

/** A failure that is stored for about the same time is taken to be the same one. */
const DUPLICATE_WINDOW_MS = 15_000;
/** By this time, a merger has reported the failures that it saw, with a better reason than the master has. */
const MERGER_REPORT_DELAY_MS = 60_000;

/** Turns the failures in a master's report into outcomes, leaving out those that are known or superseded. */
export async function findNewFailures(
  store: Pick<EstateStore, 'getMinionStates'>,
  incarnation: string,
  { master, host, at_ms: reportedMs, summary }: MasterStatus,
): Promise<MinionRequestOutcome[]> {
  const failures = (summary?.failures ?? []).filter(
    ({ id, age_ms }) => age_ms < reportedMs && zMinionId.safeParse(id).success,
  );
  const rows = await store.getMinionStates(
    incarnation,
    failures.map(({ id }) => ({ master, id })),
  );
  return failures
    .filter((failure, index) => isNewFailure(failure, rows[index], reportedMs))
    .map(({ id, cause: code, age_ms }) => {
      const [fault, text] = CAUSES.get(code) ?? ['passing', `logged the error ${code}`];
      return {
        master,
        id,
        at_ms: reportedMs - age_ms,
        fault,
        code,
        reason: `the master's host ${host} ${text}`,
      };
    });
}

function isNewFailure(
  { cause, age_ms }: ReportedFailure,
  row: MinionStateRow | undefined,
  reportedMs: number,
): boolean {
  // A merger knows whether these were routine, as a mistyped pillarenv is.
  if (cause === 'forbidden' || cause === 'unknown_minion') return false;
  if (!CAUSES.has(cause) && (row === undefined || age_ms < MERGER_REPORT_DELAY_MS)) return false;
  return reportedMs - age_ms > (row?.askedAtMs ?? 0) + (row?.fault === undefined ? 0 : DUPLICATE_WINDOW_MS);
}
