import { describeWithheldKeys, mayBeWithheld } from '@colonnade/api-client/lookups';
import type { ExplainResponse } from '@colonnade/contracts';
import { parseLookupPillarName, toLookupPillarName } from '@colonnade/contracts/lookup-names';
import { stringifyOrdered, toOrderedObject, type Value } from '@colonnade/value/json';
import { createMarker, describeFieldPath, getMarkerTag, parsePath, setField } from '@colonnade/value/outline';
import { callApi } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { ValueDiff } from '../components/value-diff.tsx';
import { getShortHostname, toApiTarget } from '../lib/scopes.ts';
import { formatFullValue, type ValueHolder } from '../lib/values.ts';
import type { PillarCreation } from './create-pillar.ts';
import { toDiffSide } from './draft-form.tsx';
import { redactSecrets } from './effects.tsx';
import { MERGE_OPTIONS_PILLAR } from './scope.ts';
import type { MasterAndMinionId } from './task.ts';

type ResultPreviewProps = { minion: MasterAndMinionId; creation: PillarCreation; options: Value | undefined };
type Key = ExplainResponse['keys'][number];

const DEBOUNCE_MS = 300;

/**
 * Shows what a minion would get from a new pillar, according to the server's merge.
 * @param options a new `colonnade_merge`
 */
export function MergedValuePreview({
  minion,
  creation: { pillarenv, name, body },
  options,
}: ResultPreviewProps) {
  const baseChange = { op: 'set', ...toApiTarget(pillarenv) } as const;
  const changes = [
    { ...baseChange, name, ...redactSecrets(body) },
    ...(options === undefined ? [] : [{ ...baseChange, name: MERGE_OPTIONS_PILLAR, value: options }]),
  ];
  const lookup = parseLookupPillarName(name);
  const keyName = lookup ? toLookupPillarName({ name: lookup.name }) : name;
  const query = {
    ...minion,
    ...(lookup && { lookup: lookup.name, pillarenv: lookup.env && `auto,${lookup.env}` }),
  };
  const findKey = ({ keys }: ExplainResponse) => keys.find((key) => key.name === keyName);
  const current = useLoad((signal) => callApi('GET /explain', { query, signal }), []);
  const preview = useLoad(
    async (signal) => {
      await new Promise((resolve) => setTimeout(resolve, DEBOUNCE_MS));
      return await callApi('POST /explain/preview', { body: { ...query, changes }, signal });
    },
    [stringifyOrdered(changes as unknown as Value)],
  );
  const error = current.error ?? preview.error;
  if (error !== undefined) return <p class="alarm">Could not preview the result: {error.message}.</p>;
  const before = current.data && findKey(current.data);
  const after = preview.data && findKey(preview.data);
  const withheld = [preview.data, current.data].find(
    (side) => side && !findKey(side) && mayBeWithheld(side.withheld, name),
  )?.withheld;
  return (
    <div class="result" aria-busy={preview.isStale}>
      <h4>{getShortHostname(minion.minion_id)} would get</h4>
      {preview.data?.warnings?.map((warning) => (
        <p class="faint">Warning: {warning}</p>
      ))}
      {withheld && <p class="faint">{describeWithheldKeys(withheld)}</p>}
      {after && current.data && (
        <>
          {after.winner.change === undefined && after.merge === undefined && (
            <p class="faint">A more specific layer overrides this one.</p>
          )}
          {after.fields
            ?.filter(({ fault }) => fault !== undefined)
            .map(({ path, fault }) => (
              <p class="alarm">
                {describeFieldPath(parsePath(path))} is broken: {fault}.
              </p>
            ))}
          <ValueDiff before={before && toKeyHolder(before)} after={toKeyHolder(after)} />
          <details>
            <summary>The whole value</summary>
            <p class="big mono block">{formatFullValue(toKeyHolder(after))}</p>
          </details>
        </>
      )}
    </div>
  );
}

function toKeyHolder({ fields, value, is_secret, hidden = false }: Key): ValueHolder {
  if (fields === undefined) return { value, is_secret, hidden };
  let outline: Value = toOrderedObject([]);
  // The placeholder for an unsaved secret must differ from the one for the stored secret.
  for (const { path, value: fieldValue, marker = null } of fields)
    outline = setField(
      outline,
      parsePath(path),
      getMarkerTag(marker) === '!secret' ? createMarker('!secret', 'x') : fieldValue,
    );
  return toDiffSide({ outline, hidden });
}
