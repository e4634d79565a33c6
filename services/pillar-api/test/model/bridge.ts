// Asks the merger as a master does, and compares each reply with the model.
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { BridgeClient } from '@colonnade/embedded';
import { stringifyOrdered } from '@colonnade/value';
import { getAddress, LOOKUP_PREFIX, type Value } from './estate.ts';
import { describeLookup, type Lookup, lookUp } from './lookups.ts';
import { listContainedSecrets, mapSecrets, viewMinions } from './merge.ts';
import { splitKey } from './operations/minions.ts';
import { need, type Run, recordObtained } from './run.ts';

type Request = Omit<Parameters<BridgeClient['requestPillar']>[0], 'minionId'>;

export const toTreeLookup = ({ name, env }: Lookup) => ({
  name: name.slice(LOOKUP_PREFIX.length),
  ...(env !== undefined && { env }),
});

/** Returns a description of the error if the request fails. */
export async function askMerger(run: Run, minion: string, request: Request) {
  const { master, id: minionId } = splitKey(minion);
  const reply = await run.world.bridges[master]?.requestPillar({ minionId, ...request });
  assert.ok(reply !== undefined);
  if (!reply.ok) {
    assert.doesNotMatch(reply.error.code, /unavailable|internal/u, reply.error.message);
    return `${reply.error.code}: ${reply.error.message}`;
  }
  const values: Record<string, Value> = JSON.parse(stringifyOrdered(reply.pillar));
  return { values, collections: reply.collections ?? [] };
}

/** @param expected undefined for a request that must fail */
export function compareReply(
  run: Run,
  minion: string,
  what: string,
  reply: object | string,
  expected: Value | undefined,
): void {
  const actual = typeof reply === 'string' ? undefined : reply;
  const filled = expected && fillGenerated(run, expected, actual);
  if (!isDeepStrictEqual(actual, filled))
    assert.fail(
      `for ${what}, ${minion} gets ${JSON.stringify(reply)} instead of ${JSON.stringify(filled ?? 'an error')}`,
    );
  if (expected !== undefined) recordObtained(run, `minion ${minion}`, listContainedSecrets(expected));
}

/**
 * Makes the first lookup, and asks for the others to be sent ahead.
 * @param isPreview asks as a runner does, which doesn't count as use
 * @returns the lookups that were answered
 */
export async function checkLookups(
  run: Run,
  minion: string,
  lookups: readonly Lookup[],
  isPreview: boolean,
): Promise<Lookup[]> {
  const view = need(viewMinions(run.estate)[minion]);
  const first = need(lookups[0]);
  const answers = lookups
    .map((lookup, index) => ({ lookup, key: index === 0 ? lookup.name : index - 1, ...lookUp(view, lookup) }))
    .filter(({ value }, _, all) => value !== undefined && all[0]?.value !== undefined);
  const { name: secret, env: saltenv } = toTreeLookup(first);
  const reply = await askMerger(run, minion, {
    pillarenv: 'auto',
    secret,
    ...(saltenv !== undefined && { saltenv }),
    ...(lookups.length > 1 && { expectedSecrets: lookups.slice(1).map(toTreeLookup) }),
    ...(isPreview && { isProbe: true, register: false }),
  });
  const expected =
    answers.length === 0
      ? undefined
      : Object.fromEntries(answers.map(({ key, value }) => [key, value ?? null]));
  compareReply(
    run,
    minion,
    lookups.map(describeLookup).join(', '),
    typeof reply === 'string' ? reply : reply.values,
    expected,
  );
  for (const { winner } of answers) run.answered.add(String(run.stored.get(getAddress(need(winner)))?.pid));
  return answers.map(({ lookup }) => lookup);
}

/** Learns each generated value when it is first delivered. It must be new, and the same from then on. */
function fillGenerated({ generated }: Run, expected: Value, actual: unknown): Value {
  const known = new Set(generated.values());
  const learn = (model: unknown, real: unknown): void => {
    if (typeof model === 'object' && model !== null)
      for (const [key, field] of Object.entries(model)) learn(field, Object(real)[key]);
    const label = typeof model === 'string' ? /<(.+)>/u.exec(model)?.[1] : undefined;
    const password = /^[\da-z]{32}/iu.exec(String(real))?.[0];
    if (label && password && !generated.has(label) && !known.has(password)) generated.set(label, password);
  };
  learn(expected, actual);
  return mapSecrets(expected, (text) =>
    text.replace(/<(.+)>/u, (whole, label) => generated.get(label) ?? whole),
  );
}
