import type { PillarView } from '@colonnade/contracts';
import {
  describeValueShape,
  describeValueType,
  getValueType,
  tryParseJson,
  type Value,
  type ValueType,
} from '@colonnade/value/json';
import { callApi } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { useAcknowledgedWarning } from './choices.tsx';
import { parseEditorContent } from './content.ts';

/**
 * Prevents a secret's type from changing unnoticed. `notice` describes what would be saved and asks for confirmation if
 * the type is in doubt, and `isSettled` is true once saving is allowed. A new secret has no pid.
 */
export function useSecretTypeConfirmation(
  { pid, clock, is_secret }: Pick<PillarView, 'clock' | 'is_secret'> & { pid: string | undefined },
  value: Value | undefined,
  field?: string,
) {
  const loaded = useLoad(
    // The type is only a hint, so a failed lookup must not block the editor.
    (signal) =>
      is_secret && pid !== undefined
        ? callApi('GET /pillars/:pid/type', { params: { pid }, query: { field }, signal }).catch(() => ({
            type: null,
          }))
        : undefined,
    [pid, clock],
  );
  const isLoading = is_secret && pid !== undefined && loaded.data === undefined;
  const canCheck = is_secret && value !== undefined && !isLoading;
  const warning = useAcknowledgedWarning(
    canCheck ? getTypeWarning(value, loaded.data?.type ?? null) : undefined,
    `Save it as ${describeValueType(getValueType(value ?? null))}`,
  );
  const notice = canCheck && (
    <>
      <p class="faint">To be saved: {describeValueShape(value)}.</p>
      {warning.notice}
    </>
  );
  return { isSettled: !isLoading && warning.isSettled, notice };
}

function getTypeWarning(value: Value, oldType: ValueType | null): string | undefined {
  const type = getValueType(value);
  if (oldType === type) return undefined;
  const parsed = typeof value === 'string' ? tryParseJson(value) : undefined;
  const jsonType = parsed && getValueType(parsed.value);
  const hint = jsonType && ` For ${describeValueType(jsonType)}, choose “JSON”.`;
  if (oldType !== null)
    return `The secret would change from ${describeValueType(oldType)} to ${describeValueType(type)}.${jsonType === oldType ? hint : describeJsonProblem(value)}`;
  return jsonType === 'mapping' || jsonType === 'list' ? `This text looks like JSON.${hint}` : undefined;
}

/** Explains why a string that starts like JSON is not valid JSON. Returns an empty string for any other value. */
function describeJsonProblem(text: Value): string {
  if (typeof text !== 'string' || !/^\s*[[{]/u.test(text)) return '';
  const { problem } = parseEditorContent({ text, syntax: 'json' }, true);
  return problem === undefined ? '' : ` It is not valid JSON: ${problem.text}.`;
}
