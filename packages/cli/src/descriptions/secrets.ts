// Describes the secrets that a pillar tree looks up, and who uses them.
import type { OperationResponse } from '@colonnade/api-client';
import {
  describeServedEnvs,
  describeUsers,
  formatBinaryAlternative,
  formatLookupExpression,
  isLookupPillar,
} from '@colonnade/api-client/lookups';
import { formatQuantity } from '@colonnade/contracts';
import type { Session } from '../session.ts';
import type { RecordDescription } from '../terminal/record-description.ts';
import type { Pillar } from '../terminal/results.ts';
import { describePillar } from './pillars.ts';

type Audience = NonNullable<OperationResponse<'GET /pillars/:pid/reach'>['lookup']>;

/** Returns undefined if the server doesn't say. */
export async function fetchAudience({ api }: Session, { pid }: Pillar): Promise<Audience | undefined> {
  return (await api().tryCall('GET /pillars/:pid/reach', { params: { pid }, query: { limit: '1' } }))?.lookup;
}

export async function describePillarWithUsers(pillar: Pillar, session: Session): Promise<RecordDescription> {
  const description = describePillar(pillar);
  if (!isLookupPillar(pillar)) return description;
  return {
    fields: { ...description.fields, ...describeAudience(await fetchAudience(session, pillar)) },
    blocks: { ...description.blocks, ...describeLookupLines(pillar) },
  };
}

export function describeAudience(audience: Audience | undefined): RecordDescription['fields'] {
  if (audience === undefined) return { users: 'unknown' };
  const { minions, users } = audience;
  const unnamedCount = Number(users) - minions.length;
  const names = [...minions, ...(unnamedCount > 0 ? [formatQuantity(unnamedCount, 'other')] : [])];
  return {
    ...(Number(audience.reached) > 0 && { 'served to': describeServedEnvs(audience) }),
    users: describeUsers(audience) + (minions.length === 0 ? '' : `: ${names.join(', ')}`),
  };
}

export function describeLookupLines({ name, outline }: Pillar): RecordDescription['blocks'] {
  return {
    'in a pillar file': formatLookupExpression(name, outline),
    'if it is binary': formatBinaryAlternative(name, outline),
  };
}
