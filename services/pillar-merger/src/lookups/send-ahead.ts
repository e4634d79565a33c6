// A pillar's first lookup also asks for the secrets that the minion's last pillar used, so that one request is enough.
// The tree may no longer need them, so one that fails is left out. If the tree does ask, it gets the error then.
import type { Lookup, SentSecret } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  buildMinionNameFacts,
  buildPillar,
  type EstateLookup,
  type LayeredPillarKey,
  toLayeredPillarKeys,
  unlessInvalid,
} from '@colonnade/merge';
import type { Value, ValueObject } from '@colonnade/value';
import { estimateMergeBytes } from '../estate-view.ts';
import { hasUngeneratedReferences } from '../generated-values.ts';
import { readReferencedGrains } from '../read-grains.ts';
import { planSecret } from './plan.ts';

type Request = {
  master: string;
  minionId: string;
  grains?: string | undefined;
  expectedSecrets?: readonly Lookup[] | undefined;
};

export type PlannedSecret = {
  /** The secret's key in the reply, which is its index in the request. */
  replyKey: string;
  secret: SentSecret;
  pillarName: string;
  keys: readonly LayeredPillarKey[];
  grains: ValueObject | undefined;
  bytes: number;
};

/** Larger secrets gain little from sharing a request, and must not make the reply too large. */
const MAX_BYTES = 2 * 1024 * 1024;

export function planSentAhead(
  view: EstateLookup,
  request: Request,
  scopes: readonly string[],
): PlannedSecret[] {
  // A request's grains are compared only for the secret that it asks for.
  if (request.grains !== undefined) return [];
  let totalBytes = 0;
  return (request.expectedSecrets ?? []).flatMap(
    (lookup, index) =>
      unlessInvalid(() => {
        const { winner, pillarName, merged } = planSecret(view, request.master, scopes, lookup);
        const bytes = estimateMergeBytes(merged);
        if (hasUngeneratedReferences(merged) || totalBytes + bytes > MAX_BYTES) return [];
        totalBytes += bytes;
        const keys = toLayeredPillarKeys(merged);
        const grains = readReferencedGrains(view, request, merged);
        return [
          {
            replyKey: String(index),
            secret: { ...lookup, pid: winner.pid },
            pillarName,
            keys,
            grains,
            bytes,
          },
        ];
      }) ?? [],
  );
}

/** Returns the values by their key in the reply. `isMarked` is as for `buildPillar`. */
export function buildSentAhead(
  planned: readonly PlannedSecret[],
  { master, minionId }: Request,
  plaintexts: ReadonlyMap<PillarRecord, Value>,
): { replyKey: string; value: Value; isMarked: boolean }[] {
  const facts = buildMinionNameFacts(master, minionId);
  return planned.flatMap(
    ({ replyKey, pillarName, keys, grains }) =>
      unlessInvalid(() => {
        const { pillar, marked } = buildPillar(keys, facts, plaintexts, grains);
        return [{ replyKey, value: pillar[pillarName] as Value, isMarked: marked.includes(pillarName) }];
      }) ?? [],
  );
}
