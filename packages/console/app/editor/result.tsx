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

type ResultProps = { minion: MinionId; creation: Creation; options: Value | undefined };
type Key = Explained['keys'][number];

const TYPING_PAUSE_MS = 300;

/**
 * Shows what a minion would get from a new pillar, according to the server's merge.
 * @param options a new `colonnade_merge`
 */
export function Result({ minion, creation: { pillarenv, name, body }, options }: ResultProps) {
  const place = { op: 'set', ...targetOf(pillarenv) } as const;
  const changes = [
    { ...place, name, ...withoutSecrets(body) },
    ...(options === undefined ? [] : [{ ...place, name: MERGE_OPTIONS, value: options }]),
  ];
  const find = ({ keys }: Explained) => keys.find((key) => key.name === name);
  const now = useLoad((signal) => call('GET /explain', { query: minion, signal }), []);
  const then = useLoad(
    async (signal) => {
      await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
      return await call('POST /explain/preview', { body: { ...minion, changes }, signal });
    },
    [orderedText([withoutSecrets(body), options ?? null])],
  );
  const error = now.error ?? then.error;
  if (error !== undefined) return <p class="alarm">Could not preview the result: {error.message}.</p>;
  const [before, after] = [now.data && find(now.data), then.data && find(then.data)];
  return (
    <div class="result" aria-busy={then.isStale}>
      <h4>{hostOf(minion.minion_id)} would get</h4>
      {then.data?.warnings?.map((warning) => (
        <p class="faint">Warning: {warning}</p>
      ))}
      {after && now.data && (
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
          <Difference before={before && holderOf(before)} after={holderOf(after)} />
          <details>
            <summary>The whole value</summary>
            <p class="big mono block">{showFully(holderOf(after))}</p>
          </details>
        </>
      )}
    </div>
  );
}

/** A secret leaves the browser only when it is saved. */
function withoutSecrets(body: Body): Body {
  if ('value' in body) return body;
  const outline = mapMarkers(body.outline, ({ tag, marker }) =>
    tag === '!secret' ? markerOf(tag, 'x') : marker,
  );
  return { ...body, outline };
}

function holderOf({ fields, value, is_secret, hidden = false }: Key): Holder {
  if (fields === undefined) return { value, is_secret, hidden };
  let outline: Value = objectOf([]);
  // The placeholder for an unsaved secret must differ from the one for the stored secret.
  for (const { path, value: given, marker = null } of fields)
    outline = setField(
      outline,
      parsePath(path),
      tagOf(marker) === '!secret' ? markerOf('!secret', 'x') : given,
    );
  return toHolder({ outline, hidden });
}
