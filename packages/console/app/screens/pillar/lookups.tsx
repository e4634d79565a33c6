import {
  describeServedEnvs,
  describeUsers,
  formatBinaryAlternative,
  formatLookupExpression,
  toLookup,
} from '@colonnade/api-client/lookups';
import { formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { canOpenMinion } from '../../api/merge-access.ts';
import { hasPermissionOn } from '../../api/permissions.ts';
import type { PillarReach, PillarVersionView } from '../../api/pillars.ts';
import { useAudience, useOtherValues } from '../../api/secrets.ts';
import { Button } from '../../components/controls.tsx';
import { CopyButton } from '../../components/copy.tsx';
import { NewPillarEditor } from '../../components/new-pillar.tsx';
import { formatNumber } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';

type Props = { pid: string; pillar: PillarVersionView };

/** Shows how a pillar tree looks a secret up, who uses this value, and the name's other values. */
export function LookupDetails({ pid, pillar, reach }: Props & { reach: PillarReach }) {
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
      <h3>Users</h3>
      <Audience audience={reach.summary} error={reach.summary ? undefined : reach.error} />
      <h3>Other values</h3>
      <OtherValues pid={pid} pillar={pillar} />
    </>
  );
}

export function SecretUsers({ pid }: { pid: string }) {
  const { data, error } = useAudience(pid);
  return <Audience audience={data} error={error} />;
}

function Audience({ audience, error }: { audience: PillarReach['summary']; error: Error | undefined }) {
  if (error) return <p class="faint">Could not count its users: {error.message}.</p>;
  if (audience === undefined) return null;
  const unnamedCount = audience.users - audience.minions.length;
  return (
    <>
      <p>
        Served to {describeServedEnvs(audience)}; {describeUsers(audience)}.
      </p>
      {audience.minions.length > 0 && (
        <p class="lookup-line">
          {audience.minions.map((key) => {
            const [master = '', ...rest] = key.split('/');
            const id = rest.join('/');
            return canOpenMinion({ master, id }) ? (
              <a key={key} href={linkTo(['minions', master, id])}>
                {formatName(id)}
              </a>
            ) : (
              <span key={key}>{formatName(id)}</span>
            );
          })}
          {unnamedCount > 0 && <span>and {formatNumber(unnamedCount)} more</span>}
        </p>
      )}
    </>
  );
}

function OtherValues({ pid, pillar }: Props) {
  const [isAdding, setAdding] = useState(false);
  const { data: others, error } = useOtherValues({ ...pillar, pid });
  return (
    <>
      {error && <p class="faint">Could not list them: {error.message}.</p>}
      {others?.length === 0 && <p class="faint">This name has no other values that you can see.</p>}
      <div>
        {others?.map((other) => (
          <div key={other.pid} class="member">
            <a href={linkTo(['pillars', other.pid])}>{formatName(toLookup(other)?.env ?? 'Shared value')}</a>
            <em>{describeScope(other.pillarenv).short}</em>
          </div>
        ))}
      </div>
      {hasPermissionOn('pillar:write', pillar) && (
        <div class="row">
          <Button onClick={() => setAdding(true)}>Add a value for an environment</Button>
        </div>
      )}
      {isAdding && (
        <NewPillarEditor
          pillarenv={pillar.pillarenv}
          lookup={{ name: toLookup(pillar)?.name ?? '' }}
          onClose={() => setAdding(false)}
        />
      )}
    </>
  );
}
