// A search by name also finds the records that a renamed pillar left under its other names.
import { buildPillarObjectRef } from '@colonnade/audit';
import { getLookupName, LOOKUP_PILLAR_PREFIX, parseEnv } from '@colonnade/contracts';
import type { ParsedEvent } from './parse-message.ts';
import { getEventCluster, getPillarId, listEventSecrets } from './summarize.ts';

type PillarLocation = { pillarenv: string; name: string };

/** A pillar's change of name, of scope, or of both. */
export type Rename = { pid: string; from: PillarLocation; to: PillarLocation; atMs: number };

export type PillarAliases = {
  /** Every record that `matches` accepts contains one of these. */
  texts: readonly string[];
  matches(event: ParsedEvent): boolean;
};

/** A period in which a pillar had a name, in epoch milliseconds. */
type NameSpan = { name: string; namespace: string | undefined; startMs: number; endMs: number };

/** Finds the pillars that were renamed to or from a name. `renames` must be in the order of the log. */
export function buildPillarAliases(name: string, renames: readonly Rename[], anyCase = false): PillarAliases {
  const fold = (text: string) => (anyCase ? text.toLowerCase() : text);
  const names = [name, `${LOOKUP_PILLAR_PREFIX}${name}`].map(fold);
  const hasName = (end: PillarLocation) =>
    names.includes(fold(end.name)) || fold(getLookupName(end.name) ?? '') === fold(name);
  const histories = [...Map.groupBy(renames, ({ pid }) => pid)].filter(([, history]) =>
    history.some(({ from, to }) => from.name !== to.name && [from, to].some(hasName)),
  );
  const pids = new Set(histories.map(([pid]) => pid));
  const spans = histories.flatMap(([, history]) => listNameSpans(history));
  return {
    texts: [...new Set([...pids, ...spans.map((span) => span.name)])],
    matches(event) {
      const pid = getPillarId(event);
      if (pid !== '') return pids.has(pid);
      const object = (event.objectRef ?? {}) as Record<string, unknown>;
      if (object.subresource === 'secret')
        return listEventSecrets(event).some((secret) => pids.has(secret.pid ?? ''));
      // crypto-kms doesn't know IDs, so its record of a reveal has only the name that the pillar had at the time.
      if (object.resource !== 'pillars' || getEventCluster(event).cluster) return false;
      const atMs = Date.parse(String(event.stageTimestamp));
      return spans.some(
        (span) =>
          span.name === object.name &&
          span.namespace === object.namespace &&
          span.startMs <= atMs &&
          atMs <= span.endMs,
      );
    },
  };
}

function listNameSpans(history: readonly Rename[]): NameSpan[] {
  return history.flatMap(({ from, to, atMs }, index) => [
    { ...toObjectRef(from), startMs: history[index - 1]?.atMs ?? Number.NEGATIVE_INFINITY, endMs: atMs },
    { ...toObjectRef(to), startMs: atMs, endMs: history[index + 1]?.atMs ?? Number.POSITIVE_INFINITY },
  ]);
}

function toObjectRef({ pillarenv, name }: PillarLocation): Pick<NameSpan, 'name' | 'namespace'> {
  const env = parseEnv(pillarenv);
  const tgtType = env.kind === 'plain' ? 'root' : env.kind;
  const target = env.kind === 'collection' ? { tgtType, tgtId: env.collectionId } : { tgtType };
  return { name, namespace: buildPillarObjectRef(target).namespace };
}
