// A search by name also finds the records that a renamed pillar left under its other names.
import type { ParsedEvent } from './parse-message.ts';
import { getEventCluster, getPillarId } from './summarize.ts';

export type Rename = { pid: string; from: string; to: string; atMs: number };

export type PillarAliases = {
  /** Every record that `matches` accepts contains one of these. */
  texts: readonly string[];
  matches(event: ParsedEvent): boolean;
};

/** A period in which a pillar had a name, in epoch milliseconds. */
type NameSpan = { name: string; startMs: number; endMs: number };

/** Finds the pillars that were renamed to or from a name. `renames` must be in the order of the log. */
export function buildPillarAliases(name: string, renames: readonly Rename[]): PillarAliases {
  const histories = [...Map.groupBy(renames, ({ pid }) => pid)].filter(([, history]) =>
    history.some(({ from, to }) => from === name || to === name),
  );
  const pids = new Set(histories.map(([pid]) => pid));
  const spans = histories.flatMap(([, history]) => listNameSpans(history));
  return {
    texts: [...new Set([...pids, ...spans.map((span) => span.name)])],
    matches(event) {
      const pid = getPillarId(event);
      if (pid !== '') return pids.has(pid);
      // crypto-kms doesn't know IDs, so its record of a reveal has only the name that the pillar had at the time.
      const object = (event.objectRef ?? {}) as Record<string, unknown>;
      if (object.resource !== 'pillars' || getEventCluster(event).cluster) return false;
      const atMs = Date.parse(String(event.stageTimestamp));
      return spans.some((span) => span.name === object.name && span.startMs <= atMs && atMs <= span.endMs);
    },
  };
}

function listNameSpans(history: readonly Rename[]): NameSpan[] {
  return history.flatMap(({ from, to, atMs }, index) => [
    { name: from, startMs: history[index - 1]?.atMs ?? Number.NEGATIVE_INFINITY, endMs: atMs },
    { name: to, startMs: atMs, endMs: history[index + 1]?.atMs ?? Number.POSITIVE_INFINITY },
  ]);
}
