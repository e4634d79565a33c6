// A rewrap changes only the store. An accepted pillar follows it for as long as the minion still has the same secrets.
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, ENC_MARKER, hasEncMarker, type SecretSources } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import { forEachConcurrently } from '../for-each.ts';
import { formatMinionName } from '../store/touched-targets.ts';
import { compileMinions, findTouchedMinions } from './compile.ts';
import {
  getPolicyFolders,
  ORIGIN_FILE,
  parseOrigin,
  readOrigin,
  readPolicyDigest,
  replaceOrigin,
} from './policy-folders.ts';

const FILE_CONCURRENCY = 8;

function getEnvelope(value: Value): ValueObject | undefined {
  return hasEncMarker(value) ? ((value as ValueObject)[ENC_MARKER] as ValueObject) : undefined;
}

function indexByCiphertext(sources: SecretSources = []): Map<Value | undefined, ValueObject> {
  const envelopes = sources
    .flatMap(({ layers }) => layers.map(({ value }) => getEnvelope(value)))
    .filter((envelope) => envelope !== undefined);
  return new Map(
    envelopes.filter(({ ct_b64 }) => ct_b64 !== undefined).map((envelope) => [envelope.ct_b64, envelope]),
  );
}

/**
 * Gives the secrets in a policy folder the wrapped keys that the same secrets have in `compiled`.
 * @returns the folder's new digest, or undefined if nothing has changed
 */
export async function rewrapAccepted(
  folder: string,
  compiled: SecretSources | undefined,
): Promise<string | undefined> {
  const current = indexByCiphertext(compiled);
  if (current.size === 0) return undefined;
  const origin = await readOrigin(folder);
  let isChanged = false;
  for (const layer of origin.sources?.flatMap(({ layers }) => layers) ?? []) {
    const old = getEnvelope(layer.value);
    const envelope = current.get(old?.ct_b64);
    if (envelope === undefined || envelope.kid === old?.kid) continue;
    layer.value = { ...(layer.value as ValueObject), [ENC_MARKER]: envelope };
    isChanged = true;
  }
  if (!isChanged) return undefined;
  await replaceOrigin(folder, origin);
  return await readPolicyDigest(folder);
}

/**
 * Looks for accepted secrets under these key versions. A minion is stranded if its current pillar lacks one of them.
 * @throws ColonnadeError `unavailable`
 */
export async function findOldKeyUse(
  bus: Pick<Bus, 'request'>,
  stateDir: string,
  { kids, masters }: { kids: readonly string[]; masters: readonly string[] },
  signal: AbortSignal,
): Promise<{ isUsed: boolean; stranded: string[] }> {
  const minions = (await findTouchedMinions(bus, [{ kind: 'all' }])).filter(({ master }) =>
    masters.includes(master),
  );
  const oldSecrets = new Map<(typeof minions)[number], (Value | undefined)[]>();
  await forEachConcurrently(minions, FILE_CONCURRENCY, async (minion) => {
    const { current } = getPolicyFolders(stateDir, minion.master, minion.id);
    const text = await readFile(path.join(current, ORIGIN_FILE)).catch(() => undefined);
    // Parsing every file of a large estate would outlast the request.
    if (!kids.some((kid) => text?.includes(kid))) return;
    const { sources } = parseOrigin(text);
    const old = [...indexByCiphertext(sources)].filter(([, { kid }]) => kids.includes(String(kid)));
    if (old.length > 0)
      oldSecrets.set(
        minion,
        old.map(([ciphertext]) => ciphertext),
      );
  });
  const stranded: string[] = [];
  await compileMinions(
    bus,
    [...oldSecrets.keys()],
    async (compiled) => {
      for (const { minion, result, clock } of compiled) {
        const isFailed = result instanceof ColonnadeError;
        if (isFailed && clock === undefined) throw result;
        const current = indexByCiphertext(isFailed ? [] : result.sources);
        if (oldSecrets.get(minion)?.some((ciphertext) => !current.has(ciphertext)))
          stranded.push(formatMinionName(minion));
      }
    },
    signal,
  );
  if (signal.aborted) throw new ColonnadeError('unavailable', 'hook-runner is stopping');
  return { isUsed: oldSecrets.size > 0, stranded: stranded.sort() };
}
