// hook-runner stores the accepted pillars, but its NATS key alone must not be enough to invent one.
import { createHmac, hash, timingSafeEqual } from 'node:crypto';
import { ENC_MARKER, type HookAcceptedPillar, hasEncMarker, type Provenance } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { MergedRecords } from '@colonnade/merge';
import { digestPolicyContent, listSealedNames } from '@colonnade/policies/text';
import { stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';

type Minion = { master: string; minionId: string };
type Generation = Pick<HookAcceptedPillar, 'pillar' | 'sources'>;

/** @param key undefined leaves it unsigned */
export function buildProvenance(
  minion: Minion,
  generation: Generation,
  merged: MergedRecords,
  key: string | undefined,
): Provenance {
  const records = listRecords(merged).sort((a, b) => (a.name < b.name ? -1 : 1));
  const scopes = [...Map.groupBy(records, ({ pillarenv }) => pillarenv)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([pillarenv, scope]) => ({
      pillarenv,
      digests: scope.map((record): [string, string] => [record.name, digestLayer(record)]),
    }));
  return key === undefined ? { scopes } : { scopes, signature: sign(minion, generation, scopes, key) };
}

export function isSignedFor(minion: Minion, accepted: HookAcceptedPillar, key: string): boolean {
  const { scopes = [], signature = '' } = accepted.provenance ?? {};
  const expected = Buffer.from(sign(minion, accepted, scopes, key));
  const actual = Buffer.from(signature);
  return actual.length === expected.length && timingSafeEqual(actual, expected);
}

function sign(
  { master, minionId }: Minion,
  { pillar, sources = [] }: Generation,
  scopes: Provenance['scopes'],
  key: string,
): string {
  const content = digestPolicyContent({ pillar, secrets: listSealedNames(pillar as ValueObject) });
  const layers = sources.map(({ name, strategy, layers }) => [
    name,
    strategy,
    layers.map((layer) => [layer.tgt_type, layer.tgt_id, layer.pillarenv, digestLayer(layer)]),
  ]);
  const digests = scopes.map((scope) => [scope.pillarenv, scope.digests]);
  return createHmac('sha256', key)
    .update(JSON.stringify([master, minionId, content, layers, digests]))
    .digest('base64url');
}

export function listRecords(merged: MergedRecords): PillarRecord[] {
  return [...merged.values()].flatMap(({ winner, overrode }) => [winner, ...overrode]);
}

/** Stored records are immutable, and many minions share them. */
const digestCache = new WeakMap<object, string>();

/** Returns a digest of a stored value, which a rewrap doesn't change. */
export function digestLayer(layer: { value: Value }): string {
  const digest =
    digestCache.get(layer) ?? hash('sha256', serializeLayer(layer.value), 'base64url').slice(0, 22);
  digestCache.set(layer, digest);
  return digest;
}

function serializeLayer(value: Value): string {
  if (!hasEncMarker(value)) return stringifyOrdered([false, value]);
  const { [ENC_MARKER]: _envelope, ...members } = value as ValueObject;
  const sorted = Object.entries(members).sort(([a], [b]) => (a < b ? -1 : 1));
  return stringifyOrdered([true, getCiphertext(value) ?? null, sorted]);
}

export function getCiphertext(sealed: Value): Value | undefined {
  return ((sealed as ValueObject)[ENC_MARKER] as ValueObject | undefined)?.ct_b64;
}
