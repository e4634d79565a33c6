import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { stringifyOrdered } from '@colonnade/value';
import { isLookupName, LOOKUP_PREFIX, parseScope, type Value } from '../estate.ts';
import { BROKEN, listContainedSecrets, type MinionView, mapSecrets, viewMinions } from '../merge.ts';
import { LOOKUP_NAMES } from '../operations/contents.ts';
import { splitKey } from '../operations/minions.ts';
import { type Run, recordObtained } from '../run.ts';
import type { Invariant } from './invariant.ts';

/** Asks the merger, as a master does, for whatever the step changed in the model, and for a sample of the rest. */
export const deliveredValues: Invariant =
  (run) =>
  async ({ before, after, sample, count }) => {
    const requests = Object.entries(viewMinions(after)).flatMap(([minion, view]) => {
      const previous = viewMinions(before)[minion];
      const sources = ['auto', ...LOOKUP_NAMES, ...Object.keys({ ...previous?.extras, ...view.extras })];
      return sources.map((source) => {
        const expected = expect(view, source);
        return {
          minion,
          source,
          expected,
          isChanged: !isDeepStrictEqual(expected, previous && expect(previous, source)),
        };
      });
    });
    const changed = requests.filter(({ isChanged }) => isChanged);
    // An environment's or a task's pillar mostly repeats the usual one.
    const isExtra = ({ source }: { source: string }) => source.includes(' ');
    const chosen = new Set([
      ...changed.filter((request) => !isExtra(request)),
      ...sample(changed.filter(isExtra), 1),
      ...sample(
        requests.filter(({ expected }) => expected !== undefined),
        1,
      ),
    ]);
    const replies = await Promise.all([...chosen].map(({ minion, source }) => ask(run, minion, source)));
    for (const [index, { minion, source, expected }] of [...chosen].entries()) {
      const reply = replies[index];
      const actual = typeof reply === 'string' ? undefined : reply;
      const filled = expected && fillGenerated(run, expected, actual);
      if (!isDeepStrictEqual(actual, filled))
        assert.fail(
          `for ${source}, ${minion} gets ${JSON.stringify(reply)} instead of ${JSON.stringify(filled ?? 'an error')}`,
        );
      count(expected === undefined ? 'refused deliveries' : 'deliveries');
      if (expected !== undefined) recordObtained(run, `minion ${minion}`, listContainedSecrets(expected));
    }
  };

/** Returns undefined for a request that must fail. */
function expect({ auto, extras, collections }: MinionView, source: string): Value | undefined {
  if (isLookupName(source)) {
    const value = auto.values[source];
    return value === undefined || value === BROKEN ? undefined : { values: { [source]: value } };
  }
  const merge = source === 'auto' ? auto : (extras[source] ?? (source.startsWith('env') ? auto : undefined));
  if (merge === undefined || merge.isBroken) return undefined;
  const values = Object.entries(merge.values).filter(([name]) => !isLookupName(name));
  return { values: Object.fromEntries(values), collections: collections.toSorted() };
}

/** Returns the error's code if the request fails. */
async function ask(run: Run, minion: string, source: string): Promise<object | string> {
  const { master, id: minionId } = splitKey(minion);
  const { kind, id } = parseScope(source);
  const extra = kind === 'task' ? `task:${run.taskIds.get(id)}` : id;
  const pillarenv = extra === '' ? 'auto' : `auto,${extra}`;
  const lookup = isLookupName(source) && { secret: source.slice(LOOKUP_PREFIX.length) };
  const reply = await run.world.bridges[master]?.requestPillar({
    minionId,
    pillarenv,
    register: false,
    ...lookup,
  });
  assert.ok(reply !== undefined);
  if (!reply.ok) {
    assert.doesNotMatch(reply.error.code, /unavailable|internal/u, reply.error.message);
    return `${reply.error.code}: ${reply.error.message}`;
  }
  const values = JSON.parse(stringifyOrdered(reply.pillar));
  return lookup ? { values } : { values, collections: reply.collections ?? [] };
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
