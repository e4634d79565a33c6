import { isLookupPillar } from '@colonnade/api-client/lookups';
import type { OperationRequest } from '@colonnade/api-client/operations';
import { buildReviewSections } from '@colonnade/api-client/review-sections';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import { stringifyOrdered, type Value } from '@colonnade/value/json';
import { createMarker, mapMarkers, markScalarsSecret } from '@colonnade/value/outline';
import { callApi } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { canCall } from '../api/permissions.ts';
import { useDebounced } from '../lib/debounced.ts';
import { formatNumber } from '../lib/format.ts';
import { toApiTarget } from '../lib/scopes.ts';
import { isWholeSecret } from '../lib/values.ts';
import { hasNoEffects, ReviewRowView } from '../screens/proposals/plan.tsx';
import type { NewPillarBody } from './create-pillar.ts';
import type { UnsavedPillarChange } from './save.ts';

export type PreviewChange = NonNullable<OperationRequest<'POST /pillars/preview'>['body']>['changes'][number];

/** A secret leaves the browser only when it is saved. */
export function redactSecrets(body: NewPillarBody) {
  if ('value' in body) return body.is_secret ? { is_secret: true } : body;
  const outline = mapMarkers(body.outline, ({ tag, marker }) =>
    tag === '!secret' ? createMarker(tag, 'x') : marker,
  );
  return { ...body, outline };
}

export function toPreviewChange({ pillar, value, asOutline }: UnsavedPillarChange): PreviewChange {
  // Every value that is typed into a lookup secret is a secret.
  const body = asOutline
    ? { outline: isLookupPillar(pillar) ? markScalarsSecret(value) : value, ...asOutline }
    : { value, is_secret: isWholeSecret(pillar) };
  return { op: 'set', ...toApiTarget(pillar.pillarenv), name: pillar.name, ...redactSecrets(body) };
}

/**
 * Names the minions and the values that unsaved changes would change, as a plan does.
 * @param pillarenv the scope of one of the changes. A task's pillars have no preview
 */
export function ChangeEffects({ pillarenv, changes }: { pillarenv: string; changes: PreviewChange[] }) {
  const isOffered =
    canCall('POST /pillars/preview') && ['plain', 'collection', 'minion'].includes(parseEnv(pillarenv).kind);
  const key = stringifyOrdered(changes as Value);
  const settledKey = useDebounced(key);
  const { data, error, isStale } = useLoad(
    (signal) => (isOffered ? callApi('POST /pillars/preview', { body: { changes }, signal }) : undefined),
    [settledKey],
  );
  if (!isOffered) return null;
  const isBusy = isStale || key !== settledKey;
  // Rows for an earlier text would mislead.
  const plan = isBusy ? undefined : data;
  const sections = plan ? buildReviewSections({ ...plan, withheld: plan.effects.withheld }) : [];
  return (
    <section class="effects" aria-label="Effects" aria-busy={isBusy}>
      {isBusy && <p class="faint">Comparing the minions…</p>}
      {error && !isBusy && <p class="faint">Could not list the effects: {error.message}.</p>}
      {plan && hasNoEffects(plan) && !plan.effects.withheld && (
        <p class="faint">No minion's pillar would change.</p>
      )}
      {sections.map(({ id, title, rows, omittedCount, isAlarming }) => (
        <div key={id}>
          <h4 class={isAlarming ? 'alarm' : undefined}>{title}</h4>
          <ul>
            {rows.map((row) => (
              <li>
                <ReviewRowView row={row} />
              </li>
            ))}
          </ul>
          {omittedCount > 0 && <p class="alarm">Not shown: {formatNumber(omittedCount)} more.</p>}
        </div>
      ))}
    </section>
  );
}
