import { type Bus, isOverMaxPayload } from '@colonnade/bus';
import {
  type Call,
  ColonnadeError,
  type Explained,
  LIMITS,
  mergerExplain,
  SECRET_MASK,
  type zScopeRestore,
} from '@colonnade/contracts';
import type { EstateStore, VersionMark } from '@colonnade/estate-store';
import { canonicalBytes, type Value } from '@colonnade/value';
import type { z } from 'zod';
import { readPlaceThen } from './former-place.ts';
import { explainMergedKeys } from './merged-keys.ts';
import { explainOutlines } from './outlines.ts';
import { openPast } from './past.ts';
import type { FindPillar, SupposedChange } from './supposed-changes.ts';

type ExplainRequest = z.output<typeof mergerExplain.request>;
type Key = Explained['keys'][number];
type Deps = {
  store: Pick<
    EstateStore,
    | 'findPillar'
    | 'findScopeChange'
    | 'listScopePids'
    | 'readScopePage'
    | 'getInventory'
    | 'getVersion'
    | 'getPillar'
    | 'snapshot'
    | 'listVersions'
  >;
  bus: Pick<Bus, 'request'>;
  call: Call;
};
/** Resolves a preview's changes against the pillars as they were at the moment being explained. */
type Suppose = (find: FindPillar) => Promise<readonly SupposedChange[]>;

/** The number of versions to read concurrently. */
const READ_AT_ONCE = 20;

/**
 * Asks a merger for an explanation that includes unsaved changes. Their values are not sent, because the merger needs
 * only targets and names. Secrets are masked, even for the caller who sent them.
 * @throws ColonnadeError from the merger or `suppose`, or `unprocessable` (too large)
 */
export async function explainNow(deps: Deps, asked: ExplainRequest, suppose: Suppose): Promise<Explained> {
  const { store } = deps;
  const changes = await suppose((...place) => store.findPillar(...place));
  const answer = await askMerger(deps, { ...asked, ...withoutValues(changes) });
  const keys = answer.keys.map((key) => showKey(key, key.value, changes, asked));
  return await withMerges(deps, { ...answer, keys }, changes, asked);
}

/**
 * Like explainNow, but uses the pillars, memberships and collections from an earlier clock or time, and sends the
 * merger those scopes. Tasks have no history.
 * @throws ColonnadeError see explainNow and openPast
 */
export async function explainPast(
  deps: Deps & { store: Pick<EstateStore, 'readStates'> },
  present: ExplainRequest,
  suppose: Suppose,
  at: z.output<typeof zScopeRestore>['at'],
): Promise<Explained> {
  const place = await readPlaceThen(deps.store, present, at);
  const { asked, scopes, gap } = await findScopes(deps, present, place.former);
  const past = await openPast(deps.store, at, scopes, place.ends);
  const gaps = gap === undefined ? place.gapsAt(past.tick) : [gap];
  const changes = await suppose(async (tgtType, tgtId, name, pillarenv) => {
    const marks = await past.scope(pillarenv);
    return marks.find((m) => m.tgtType === tgtType && m.tgtId === tgtId && m.name === name);
  });
  const held = new Map<string, readonly VersionMark[]>();
  for (const scope of scopes) held.set(scope, await past.scope(scope));
  const answer = await askMerger(deps, {
    ...asked,
    ...withoutValues(changes),
    past: [...held].map(([pillarenv, marks]) => ({ pillarenv, pillars: marks.map(withoutVersion) })),
  });
  const marks = new Map([...held.values()].flat().map((mark) => [mark.pid, mark]));
  const values = asked.omit_values === true ? new Map() : await readValues(deps.store, answer.keys, marks);
  const version = (origin: Key['winner']): Key['winner'] => {
    const mark = origin.change === undefined ? marks.get(origin.pid ?? '') : undefined;
    return mark === undefined ? origin : { ...origin, version: mark.tick };
  };
  const keys = answer.keys.map((key): Key => {
    const winner = version(key.winner);
    const isPurged = winner.version !== undefined && marks.get(winner.pid ?? '')?.purged === true;
    const shown = showKey(key, values.get(winner.pid ?? '') ?? null, changes, asked);
    return { ...shown, ...(isPurged ? { purged: true } : {}), winner, overrode: key.overrode.map(version) };
  });
  return await withMerges(deps, { ...answer, at: past.tick, gaps, keys }, changes, asked);
}

/**
 * Finds the scopes that a minion had. An older merger rejects `former`, in which case the current memberships are used.
 */
async function findScopes(
  deps: Deps,
  present: ExplainRequest,
  former: ExplainRequest['former'],
): Promise<{ asked: ExplainRequest; scopes: readonly string[]; gap?: string }> {
  const asked = former === undefined ? present : { ...present, former };
  try {
    return { asked, scopes: (await askMerger(deps, { ...asked, omit_values: true })).scopes };
  } catch (thrown) {
    if (former === undefined || !(thrown instanceof ColonnadeError) || thrown.code !== 'bad_request')
      throw thrown;
    const gap =
      'the current memberships and collections were used, because pillar-merger is not upgraded yet';
    return { ...(await findScopes(deps, present, undefined)), gap };
  }
}

async function withMerges(
  { store }: Deps,
  answer: Explained,
  changes: readonly SupposedChange[],
  asked: ExplainRequest,
) {
  const omitValues = asked.omit_values === true;
  try {
    return await explainOutlines(
      store,
      await explainMergedKeys(store, answer, changes, omitValues),
      changes,
      omitValues,
    );
  } catch (thrown) {
    throw asTooLargeToTell(thrown, asked);
  }
}

async function askMerger({ bus, call }: Deps, asked: ExplainRequest) {
  return await bus.request(mergerExplain, asked, call).catch((thrown) => {
    throw asTooLargeToTell(thrown, asked);
  });
}

function withoutValues(changes: readonly SupposedChange[]): Pick<ExplainRequest, 'changes'> {
  return changes.length === 0
    ? {}
    : { changes: changes.map(({ value: _, outline: __, ...change }) => change) };
}

function withoutVersion({ pid, tgtType, tgtId, name, isSecret }: VersionMark) {
  return { pid, tgt_type: tgtType, tgt_id: tgtId, name, is_secret: isSecret };
}

/** Reads the values of the winning pillars, except secrets, keyed by pid. */
async function readValues(
  store: Deps['store'],
  keys: readonly Key[],
  marks: ReadonlyMap<string, VersionMark>,
): Promise<Map<string, Value>> {
  const wanted = keys.flatMap(({ winner }) => {
    const mark = winner.change === undefined ? marks.get(winner.pid ?? '') : undefined;
    return mark === undefined || mark.isSecret || mark.purged ? [] : [mark];
  });
  const values = new Map<string, Value>();
  let room: number = LIMITS.natsPayloadBytes;
  for (let from = 0; from < wanted.length; from += READ_AT_ONCE) {
    const part = wanted.slice(from, from + READ_AT_ONCE);
    const found = await Promise.all(part.map(({ pid, tick }) => store.getVersion(pid, tick)));
    for (const version of found) {
      if (version === undefined || version.purged) {
        throw new ColonnadeError(
          'conflict',
          'the history was purged or trimmed during this request: try again',
        );
      }
      room -= canonicalBytes(version.value).length;
      values.set(version.pid, version.value);
    }
    if (room < 0) throw asTooLargeToTell(new ColonnadeError('too_large', 'the values of the past'), {});
  }
  return values;
}

/** Masks secrets again, so that a bug in the merger cannot make this API reveal them. */
function showKey(key: Key, stored: Value, changes: readonly SupposedChange[], asked: ExplainRequest): Key {
  const { change } = key.winner;
  const supposed = change === undefined ? undefined : changes[change];
  if (asked.omit_values === true) return { ...key, value: null };
  if (key.is_secret || supposed?.is_secret === true) return { ...key, value: SECRET_MASK };
  return { ...key, value: supposed === undefined ? stored : (supposed.value ?? null) };
}

/**
 * Explains the error when a merged pillar exceeds the bus's message limit. The status is not 413, because the request
 * itself is not too large.
 */
function asTooLargeToTell(
  thrown: unknown,
  { past, omit_values }: Pick<ExplainRequest, 'past' | 'omit_values'>,
): unknown {
  if (!(thrown instanceof ColonnadeError) || thrown.code !== 'too_large' || isOverMaxPayload(thrown))
    return thrown;
  const limit = `${LIMITS.natsPayloadBytes / 1024 / 1024} MiB`;
  const some = 'for some of its environments with pillarenv';
  const pillar = `the explanation of this minion's pillar is over ${limit}`;
  const [field, why] =
    past !== undefined
      ? ['at', `${pillar}: ask ${some}`]
      : omit_values === true
        ? ['pillarenv', `${pillar} even without values (${thrown.message}): ask ${some}, or list the pillars`]
        : ['values', `${pillar}: ask with values=omit, or ${some}, and fetch large values separately by pid`];
  return new ColonnadeError('unprocessable', `${field}: ${why}`, { field, cause: thrown });
}
