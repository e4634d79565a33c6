import type { ProposalView } from '@colonnade/contracts';
import { pluralize } from '@colonnade/contracts/plural';
import { escapeInvisible, formatName } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { type LoadState, useLoad } from '../api/load.ts';
import {
  type Protection,
  proposalAffectsTarget,
  readScopeSafeguards,
  type ScopeSafeguards as SafeguardData,
  type Schema,
} from '../api/safeguards.ts';
import { formatCount, formatNumber } from '../lib/format.ts';
import { linkTo } from '../lib/router.ts';
import { formatFullValue } from '../lib/values.ts';

type SafeguardTarget = { pillarenv: string; name?: string };

const MAX_PROPOSALS_SHOWN = 3;
const MAX_NAMES_SHOWN = 8;

/**
 * Shows the protections, repository, schemas and open proposals of a pillar or, without `name`, of a whole scope. It
 * renders nothing if there are none.
 */
export function SafeguardsSummary(target: SafeguardTarget) {
  return <SafeguardList {...target} loaded={useSafeguards(target.pillarenv)} />;
}

/** Has no data while another scope's safeguards are being replaced. */
export function useSafeguards(pillarenv: string): LoadState<SafeguardData> {
  const loaded = useLoad((signal) => readScopeSafeguards(pillarenv, signal), [pillarenv]);
  return loaded.data?.pillarenv === pillarenv ? loaded : { ...loaded, data: undefined };
}

export function SafeguardList({
  pillarenv,
  name,
  loaded: { data, error },
}: SafeguardTarget & { loaded: LoadState<SafeguardData> }) {
  if (error !== undefined)
    return <p class="faint">Could not check for protections, schemas and proposals: {error.message}.</p>;
  if (data === undefined) return null;
  const { covering, others, repository } = data;
  const schemas = data.schemas.filter((schema) => name === undefined || schema.name === name);
  const proposals = data.proposals.filter((proposal) => proposalAffectsTarget(proposal, pillarenv, name));
  const protectionCount = covering.length + others.length;
  if (protectionCount + schemas.length + proposals.length === 0 && repository === undefined) return null;
  return (
    <dl class="safeguards">
      <Row term="Protection" count={covering.length || others.length}>
        {covering.map((protection) => (
          <ProtectionSummary key={protection.id} {...protection} />
        ))}
        {others.length > 0 && (
          <p class="faint">
            A change {covering.length > 0 && 'also '}needs approval if it affects a minion in{' '}
            {formatNameList(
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
          ? `Values are checked for ${formatNameList(
              schemas.map((schema) => schema.name),
              'conjunction',
            )}.`
          : schemas.map((schema) => <SchemaText key={schema.id} {...schema} />)}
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
      <dt>{pluralize(count, term)}</dt>
      <dd>{children}</dd>
    </>
  );
}

function ProtectionSummary({ id, approvals, approvers, approver_groups: groups = [] }: Protection) {
  const names = [...approvers, ...groups.map((group) => `the group ${group}`)];
  return (
    <p>
      <b>{id}</b> requires {formatCount(approvals, 'approval')} from{' '}
      {formatNameList(
        names,
        groups.length > 0 || approvals < approvers.length ? 'disjunction' : 'conjunction',
      )}
      .
    </p>
  );
}

function SchemaText({ collection_id, required, schema }: Schema) {
  return (
    <details>
      <summary>
        Defined in {formatName(collection_id ?? 'base')}
        {required && '; the pillar is required'}
      </summary>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <pre class="mono" tabIndex={0}>
        {schema === true ? 'Any value is allowed.' : formatFullValue({ value: schema })}
      </pre>
    </details>
  );
}

function ProposalLinks({ proposals }: { proposals: ProposalView[] }) {
  const omittedCount = proposals.length - MAX_PROPOSALS_SHOWN;
  return (
    <>
      {proposals.slice(0, MAX_PROPOSALS_SHOWN).map(({ id, reason, author }) => (
        <p key={id}>
          <a href={linkTo(['proposals', id])}>{escapeInvisible(reason)}</a> by {escapeInvisible(author)}
        </p>
      ))}
      {omittedCount > 0 && <a href={linkTo(['proposals'])}>{formatNumber(omittedCount)} more</a>}
    </>
  );
}

function formatNameList(names: readonly string[], type: Intl.ListFormatType): string {
  const shownNames = [...new Set(names)].map(formatName);
  const rest = shownNames.splice(MAX_NAMES_SHOWN);
  return new Intl.ListFormat('en', { type }).format(
    rest.length > 0 ? [...shownNames, formatCount(rest.length, 'other')] : shownNames,
  );
}
