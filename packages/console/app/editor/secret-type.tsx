import type { PillarView } from '@colonnade/contracts';
import {
  describeValue,
  nameType,
  tryJson,
  typeOfValue,
  type Value,
  type ValueType,
} from '@colonnade/value/json';
import { call } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { useDoubt } from './choices.tsx';
import { readEntry } from './entry.ts';

/**
 * Keeps a secret from changing its type unnoticed. `isSettled`: it may be saved. `notice` says what would be saved,
 * and asks where the type is in doubt. A new secret has no pid.
 */
export function useSecretType(
  { pid, clock, is_secret }: Pick<PillarView, 'clock' | 'is_secret'> & { pid: string | undefined },
  value: Value | undefined,
  field?: string,
) {
  const loaded = useLoad(
    // An earlier pillar-api has no such route.
    (signal) =>
      is_secret && pid !== undefined
        ? call('GET /pillars/:pid/type', { params: { pid }, query: { field }, signal }).catch(() => ({
            type: null,
          }))
        : undefined,
    [pid, clock],
  );
  const isLoading = is_secret && pid !== undefined && loaded.data === undefined;
  const isJudged = is_secret && value !== undefined && !isLoading;
  const doubt = useDoubt(
    isJudged ? doubtOf(value, loaded.data?.type ?? null) : undefined,
    `Save it as ${nameType(typeOfValue(value ?? null))}`,
  );
  const notice = isJudged && (
    <>
      <p class="faint">To be saved: {describeValue(value)}.</p>
      {doubt.notice}
    </>
  );
  return { isSettled: !isLoading && doubt.isSettled, notice };
}

function doubtOf(value: Value, old: ValueType | null): string | undefined {
  const type = typeOfValue(value);
  if (old === type) return undefined;
  const read = typeof value === 'string' ? tryJson(value) : undefined;
  const spelled = read && typeOfValue(read.value);
  const hint = spelled && ` For ${nameType(spelled)}, choose “JSON”.`;
  if (old !== null)
    return `The secret is ${nameType(old)}, and would become ${nameType(type)}.${spelled === old ? hint : jsonFaultOf(value)}`;
  return spelled === 'mapping' || spelled === 'list' ? `This text reads as JSON.${hint}` : undefined;
}

/** Why a text that begins as JSON is none. Empty for every other value. */
function jsonFaultOf(text: Value): string {
  if (typeof text !== 'string' || !/^\s*[[{]/u.test(text)) return '';
  const { fault } = readEntry({ text, syntax: 'json' }, true);
  return fault === undefined ? '' : ` It is not valid JSON: ${fault.text}.`;
}
