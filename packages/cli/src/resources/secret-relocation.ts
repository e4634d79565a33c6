import type { TypedApiClient } from '@colonnade/api-client';
import { describeUsers, toLookup } from '@colonnade/api-client/lookups';
import { getLookupName, toLookupPillarName } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import { fetchAudience } from '../descriptions/secrets.ts';
import type { Session } from '../session.ts';
import { escapeLine } from '../terminal/escape.ts';
import { type Pillar, printWarnings } from '../terminal/results.ts';
import type { RunOriginal } from './secret-alias.ts';
import { describeScope, getValueEnv } from './secret-scope.ts';

/** Moves or renames the first value with the original command, and has its request take the others along. */
export async function relocateValues(
  session: Session,
  [first, ...others]: readonly [Pillar, ...Pillar[]],
  runOriginal: RunOriginal,
  newName?: string,
): Promise<void> {
  const args = {
    pillar: first.pid,
    name: newName && toLookupPillarName({ name: newName, env: getValueEnv(first) }),
  };
  if (others.length === 0) return await runOriginal(session, args);
  const api = session.api();
  const other_values = others.map(({ pid }) => pid);
  const call: TypedApiClient['call'] = async (name, request) => {
    if (name.startsWith('GET ')) return await api.call(name, request);
    const response = await api.call(name, {
      ...request,
      body: { ...Object(request?.body), other_values },
    } as typeof request);
    // The outcome describes one value, so each gets its own line instead.
    for (const outcome of session.outcomes.splice(0)) printWarnings(session, outcome as ValueObject);
    return response;
  };
  const formatConfirmation = (response: ValueObject) => {
    const subject = `${others.length + 1} values of ${getLookupName(first.name)}`;
    if (response.pillarenv === first.pillarenv && response.name === first.name)
      return `The ${subject} are unchanged`;
    return newName === undefined
      ? `Moved ${subject} from ${describeScope(first)} to ${describeScope(response as Pillar)}`
      : `Renamed ${subject} to ${newName} in ${describeScope(first)}`;
  };
  await runOriginal({ ...session, api: () => ({ ...api, call }), formatConfirmation }, args);
  if (!session.isHumanReadable) return;
  for (const value of [first, ...others]) {
    const audience = await fetchAudience(session, value);
    const label = toLookup(value)?.env ?? 'shared';
    await session.out.line(
      escapeLine(`  ${label}${audience === undefined ? '' : `: ${describeUsers(audience)}`}`),
    );
  }
}
