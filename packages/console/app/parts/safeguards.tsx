import type { ProposalView } from '@colonnade/contracts';
import { plural } from '@colonnade/contracts/words';
import { escapeInvisible, showName } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { type Loaded, useLoad } from '../api/load.ts';
import {
  type Safeguards as Found,
  type Protection,
  readSafeguards,
  type Schema,
  touches,
} from '../api/safeguards.ts';
import { linkTo } from '../lib/address.ts';
import { formatCount, formatNumber } from '../lib/format.ts';
import { showFully } from '../lib/values.ts';

type Place = { pillarenv: string; name?: string };

const PROPOSALS_SHOWN = 3;
const NAMES_SHOWN = 8;

/**
 * Shows the protections, repository, schemas and open proposals of a pillar or, without `name`, of a whole scope. It
 * renders nothing if there are none.
 */
export function Safeguards(place: Place) {
  return <SafeguardList {...place} loaded={useSafeguards(place.pillarenv)} />;
}

/** Has no data while another scope's safeguards are being replaced. */
export function useSafeguards(pillarenv: string): Loaded<Found> {
  const loaded = useLoad((signal) => readSafeguards(pillarenv, signal), [pillarenv]);
  return loaded.data?.pillarenv === pillarenv ? loaded : { ...loaded, data: undefined };
}

export function SafeguardList({
  pillarenv,
  name,
  loaded: { data, error },
}: Place & { loaded: Loaded<Found> }) {
  if (error !== undefined)
    return <p class="faint">Could not check for protections, schemas and proposals: {error.message}.</p>;
  if (data === undefined) return null;
  const { covering, others, repository } = data;
  const schemas = data.schemas.filter((one) => name === undefined || one.name === name);
  const proposals = data.proposals.filter((one) => touches(one, pillarenv, name));
  const protections = covering.length + others.length;
  if (protections + schemas.length + proposals.length === 0 && repository === undefined) return null;
  return (
    <dl class="safeguards">
      <Row term="Protection" count={covering.length || others.length}>
        {covering.map((one) => (
          <Covering key={one.id} {...one} />
        ))}
        {others.length > 0 && (
          <p class="faint">
            A change {covering.length > 0 && 'also '}needs approval if it affects a minion in{' '}
            {listNames(
              others.map(({ collection }) => collection ?? ''),
              'disjunction',
            )}
            .
          </p>
        )}
      </Row>
      <Row term="Repository" count={repository === undefined ? 0 : 1}>
        Managed in git by <b>{repository}</b>. After a change here, run <code>colonnade pull</code>.
      </Row>
      <Row term="Schema" count={schemas.length}>
        {name === undefined
          ? `Values are checked for ${listNames(
              schemas.map((one) => one.name),
              'conjunction',
            )}.`
          : schemas.map((one) => <SchemaText key={one.id} {...one} />)}
      </Row>
      <Row term="Open proposal" count={proposals.length}>
        <ProposalLinks proposals={proposals} />
      </Row>
    </dl>
  );
}

function Row({ term, count, children }: { term: string; count: number; children: ComponentChildren }) {
  if (count === 0) return null;
  return (
    <>
      <dt>{plural(count, term)}</dt>
      <dd>{children}</dd>
    </>
  );
}

function Covering({ id, approvals, approvers }: Protection) {
  return (
    <p>
      <b>{id}</b> requires {formatCount(approvals, 'approval')} from{' '}
      {listNames(approvers, approvals < approvers.length ? 'disjunction' : 'conjunction')}.
    </p>
  );
}

function SchemaText({ collection_id, required, schema }: Schema) {
  return (
    <details>
      <summary>
        Defined in {showName(collection_id ?? 'base')}
        {required && '; the pillar is required'}
      </summary>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <pre class="mono" tabIndex={0}>
        {schema === true ? 'Any value is allowed.' : showFully({ value: schema })}
      </pre>
    </details>
  );
}

function ProposalLinks({ proposals }: { proposals: ProposalView[] }) {
  const more = proposals.length - PROPOSALS_SHOWN;
  return (
    <>
      {proposals.slice(0, PROPOSALS_SHOWN).map(({ id, reason, author }) => (
        <p key={id}>
          <a href={linkTo(['proposals', id])}>{escapeInvisible(reason)}</a> by {escapeInvisible(author)}
        </p>
      ))}
      {more > 0 && <a href={linkTo(['proposals'])}>{formatNumber(more)} more</a>}
    </>
  );
}

function listNames(names: readonly string[], type: Intl.ListFormatType): string {
  const all = [...new Set(names)].map(showName);
  const rest = all.splice(NAMES_SHOWN);
  return new Intl.ListFormat('en', { type }).format(
    rest.length > 0 ? [...all, formatCount(rest.length, 'other')] : all,
  );
}
