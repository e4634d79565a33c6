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
import { useAcknowledgedWarning } from './choices.tsx';
import { readEntry } from './entry.ts';

/**
 * Prevents a secret's type from changing unnoticed. `notice` describes what would be saved and asks for confirmation if
 * the type is in doubt, and `isSettled` is true once saving is allowed. A new secret has no pid.
 */
export function useSecretType(
  { pid, clock, is_secret }: Pick<PillarView, 'clock' | 'is_secret'> & { pid: string | undefined },
  value: Value | undefined,
  field?: string,
) {
  const loaded = useLoad(
    // An older pillar-api does not have this route.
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
  const doubt = useAcknowledgedWarning(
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
    return `The secret would change from ${nameType(old)} to ${nameType(type)}.${spelled === old ? hint : jsonFaultOf(value)}`;
  return spelled === 'mapping' || spelled === 'list' ? `This text looks like JSON.${hint}` : undefined;
}

/** Explains why a string that starts like JSON is not valid JSON. Returns an empty string for any other value. */
function jsonFaultOf(text: Value): string {
  if (typeof text !== 'string' || !/^\s*[[{]/u.test(text)) return '';
  const { fault } = readEntry({ text, syntax: 'json' }, true);
  return fault === undefined ? '' : ` It is not valid JSON: ${fault.text}.`;
}
