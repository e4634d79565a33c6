import type { Explained } from '@colonnade/contracts';
import { objectOf, orderedText, type Value } from '@colonnade/value/json';
import { mapMarkers, markerOf, parsePath, setField, showPath, tagOf } from '@colonnade/value/outline';
import { call } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { hostOf, targetOf } from '../lib/scopes.ts';
import { type Holder, showFully } from '../lib/values.ts';
import { Difference } from '../parts/difference.tsx';
import type { Body, Creation } from './create.ts';
import { toHolder } from './draft-form.tsx';
import { MERGE_OPTIONS } from './scope.ts';
import type { MinionId } from './task.ts';

type ResultPreviewProps = { minion: MinionId; creation: Creation; options: Value | undefined };
type Key = Explained['keys'][number];

const DEBOUNCE_MS = 300;

/**
 * Shows what a minion would get from a new pillar, according to the server's merge.
 * @param options a new `colonnade_merge`
 */
export function Result({ minion, creation: { pillarenv, name, body }, options }: ResultPreviewProps) {
  const baseChange = { op: 'set', ...targetOf(pillarenv) } as const;
  const changes = [
    { ...baseChange, name, ...redactSecrets(body) },
    ...(options === undefined ? [] : [{ ...baseChange, name: MERGE_OPTIONS, value: options }]),
  ];
  const findKey = ({ keys }: Explained) => keys.find((key) => key.name === name);
  const current = useLoad((signal) => call('GET /explain', { query: minion, signal }), []);
  const preview = useLoad(
    async (signal) => {
      await new Promise((resolve) => setTimeout(resolve, DEBOUNCE_MS));
      return await call('POST /explain/preview', { body: { ...minion, changes }, signal });
    },
    [orderedText([redactSecrets(body), options ?? null])],
  );
  const error = current.error ?? preview.error;
  if (error !== undefined) return <p class="alarm">Could not preview the result: {error.message}.</p>;
  const [before, after] = [current.data && findKey(current.data), preview.data && findKey(preview.data)];
  return (
    <div class="result" aria-busy={preview.isStale}>
      <h4>{hostOf(minion.minion_id)} would get</h4>
      {preview.data?.warnings?.map((warning) => (
        <p class="faint">Warning: {warning}</p>
      ))}
      {after && current.data && (
        <>
          {after.winner.change === undefined && after.merge === undefined && (
            <p class="faint">A more specific layer overrides this one.</p>
          )}
          {after.fields
            ?.filter(({ fault }) => fault !== undefined)
            .map(({ path, fault }) => (
              <p class="alarm">
                {showPath(parsePath(path))} is broken: {fault}.
              </p>
            ))}
          <Difference before={before && toKeyHolder(before)} after={toKeyHolder(after)} />
          <details>
            <summary>The whole value</summary>
            <p class="big mono block">{showFully(toKeyHolder(after))}</p>
          </details>
        </>
      )}
    </div>
  );
}

/** A secret leaves the browser only when it is saved. */
function redactSecrets(body: Body): Body {
  if ('value' in body) return body;
  const outline = mapMarkers(body.outline, ({ tag, marker }) =>
    tag === '!secret' ? markerOf(tag, 'x') : marker,
  );
  return { ...body, outline };
}

function toKeyHolder({ fields, value, is_secret, hidden = false }: Key): Holder {
  if (fields === undefined) return { value, is_secret, hidden };
  let outline: Value = objectOf([]);
  // The placeholder for an unsaved secret must differ from the one for the stored secret.
  for (const { path, value: fieldValue, marker = null } of fields)
    outline = setField(
      outline,
      parsePath(path),
      tagOf(marker) === '!secret' ? markerOf('!secret', 'x') : fieldValue,
    );
  return toHolder({ outline, hidden });
}
