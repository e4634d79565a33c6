import {
  describeLookupRisk,
  describeRecentLookups,
  fetchRecentLookups,
  formatBinaryAlternative,
  formatLookupExpression,
  LOOKUPS_NEED_AUDITOR,
} from '@colonnade/api-client/lookups';
import { formatName } from '@colonnade/value/json';
import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import type { PillarVersionView } from '../../api/pillars.ts';
import { Time } from '../../components/controls.tsx';
import { CopyButton } from '../../components/copy.tsx';
import { linkTo } from '../../lib/router.ts';

const MAX_LOOKUPS_SHOWN = 20;

type Props = { pid: string; pillar: PillarVersionView };

/** Shows how a pillar tree looks a secret up, and which minions did so. */
export function LookupDetails({ pid, pillar }: Props) {
  const { summary, minions = [] } = useRecentLookups(pid);
  const expression = formatLookupExpression(pillar.name, pillar.outline);
  const binaryExpression = formatBinaryAlternative(pillar.name, pillar.outline);
  return (
    <>
      <h3>In a pillar file</h3>
      <div class="lookup-line">
        <span class="mono">{expression}</span>
        <CopyButton label="Copy the lookup" text={() => expression} />
      </div>
      {binaryExpression && (
        <p class="lookup-line faint">
          If the secret is binary: <span class="mono">{binaryExpression}</span>
        </p>
      )}
      <h3>Lookups</h3>
      <p>{summary}</p>
      <div>
        {minions.slice(0, MAX_LOOKUPS_SHOWN).map(({ master, id, at }) => (
          <div key={`${master}/${id}`} class="member">
            <a href={linkTo(['minions', master, id])}>{formatName(id)}</a>
            <em>
              <Time at={at} />
            </em>
          </div>
        ))}
      </div>
    </>
  );
}

export function LookupWarning({ pid, pillar }: Props) {
  const { summary } = useRecentLookups(pid);
  return (
    <p class="alarm" role="alert">
      {describeLookupRisk([pillar])} {summary}
    </p>
  );
}

function useRecentLookups(pid: string) {
  const canRead = hasGlobalPermission('audit:read');
  const { data, error } = useLoad(
    (signal) =>
      canRead ? fetchRecentLookups(pid, (query) => callApi('GET /audit', { query, signal })) : undefined,
    [pid, canRead],
  );
  if (!canRead) return { summary: LOOKUPS_NEED_AUDITOR };
  if (error) return { summary: `The audit log could not be searched: ${error.message}.` };
  if (data === undefined) return { summary: 'Searching the audit log…' };
  return { summary: describeRecentLookups(data), minions: data.minions };
}
