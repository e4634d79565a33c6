import { isDeepStrictEqual } from 'node:util';
import { askMerger, checkLookups, compareReply } from '../bridge.ts';
import { isLookupName, parseEnvName, parseScope, type Value } from '../estate.ts';
import { type Lookup, lookUp } from '../lookups.ts';
import { type MinionView, viewHosts } from '../merge.ts';
import { LOOKUPS } from '../operations/contents.ts';
import { need, type Run } from '../run.ts';
import type { CheckContext, Invariant } from './invariant.ts';

/** Asks the merger for whatever the step changed in the model, and for a sample of the rest. */
export const deliveredValues: Invariant = (run) => async (context) => {
  await Promise.all([checkPillars(run, context), checkChangedLookups(run, context)]);
};

async function checkPillars(run: Run, { before, after, sample, count }: CheckContext): Promise<void> {
  const requests = Object.entries(viewHosts(after)).flatMap(([minion, view]) => {
    const previous = viewHosts(before)[minion];
    return ['auto', ...Object.keys({ ...previous?.extras, ...view.extras })].map((source) => {
      const expected = expectPillar(view, source);
      const isChanged = !isDeepStrictEqual(expected, previous && expectPillar(previous, source));
      return { minion, source, expected, isChanged };
    });
  });
  const changed = requests.filter(({ isChanged }) => isChanged);
  // An environment's or a task's pillar mostly repeats the usual one.
  const chosen = new Set([
    ...changed.filter(({ source }) => source === 'auto'),
    ...sample(
      changed.filter(({ source }) => source !== 'auto'),
      1,
    ),
    ...sample(
      requests.filter(({ expected }) => expected !== undefined),
      1,
    ),
  ]);
  await Promise.all(
    Array.from(chosen, async ({ minion, source, expected }) => {
      const { kind, id } = parseScope(source);
      const extra = kind === 'task' ? `task:${run.taskIds.get(id)}` : id;
      const pillarenv = extra === '' ? 'auto' : `auto,${extra}`;
      compareReply(
        run,
        minion,
        source,
        await askMerger(run, minion, { pillarenv, register: false }),
        expected,
      );
      count(expected === undefined ? 'refused deliveries' : 'deliveries');
    }),
  );
}

/** Returns undefined for a request that must fail. */
function expectPillar({ auto, extras, collections }: MinionView, source: string): Value | undefined {
  const merge = source === 'auto' ? auto : (extras[source] ?? (source.startsWith('env') ? auto : undefined));
  if (merge === undefined || merge.isBroken) return undefined;
  const values = Object.entries(merge.values).filter(([name]) => !isLookupName(name));
  return { values: Object.fromEntries(values), collections: collections.toSorted() };
}

/** A minion's changed lookups share one request, from which those that fail must be left out. */
async function checkChangedLookups(run: Run, { before, after, sample, count }: CheckContext): Promise<void> {
  const views = viewHosts(after);
  const answer = (minion: string, lookup: Lookup) => lookUp(need(views[minion]), lookup);
  const batches = Object.keys(views).map((minion) => {
    const previous = viewHosts(before)[minion];
    const fails = (lookup: Lookup) => Number(answer(minion, lookup).value === undefined);
    const lookups = LOOKUPS.filter(
      (lookup) =>
        !isDeepStrictEqual(answer(minion, lookup).value, previous && lookUp(previous, lookup).value),
    );
    return { minion, lookups: lookups.sort((a, b) => fails(a) - fails(b)) };
  });
  const singles = LOOKUPS.flatMap((lookup) =>
    Object.keys(views).map((minion) => ({ minion, lookups: [lookup] })),
  );
  await Promise.all(
    [...batches, ...sample(singles, 1)]
      .filter(({ lookups }) => lookups.length > 0)
      .map(async ({ minion, lookups }) => {
        const answered = await checkLookups(run, minion, lookups, true);
        if (answered.length === 0) count('failed lookups');
        for (const [index, lookup] of answered.entries()) {
          count(index === 0 ? 'lookups' : 'lookups sent ahead');
          if (parseEnvName(need(answer(minion, lookup).winner).name).env)
            count("lookups of an environment's value");
        }
      }),
  );
}
