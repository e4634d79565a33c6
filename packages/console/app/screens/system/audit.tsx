import type { HealthReport } from '@colonnade/contracts';
import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import { TableCard } from '../../components/table.tsx';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { StatusBadge } from './status-badge.tsx';

const RECORDS_CHECKED = '200';
const BACKEND_LABELS: Record<string, string> = {
  file: 'Audit log',
  copy: 'Copy of the audit log',
  webhook: 'Audit webhook',
};

/** The records that each audit backend has yet to take, and those that one has rejected. */
export function AuditBackends({ report: { readers, streams } }: { report: HealthReport }) {
  const deadCount = streams.find(({ name }) => name === 'AUDIT_DEAD')?.messages;
  return (
    <div class="sheets">
      <TableCard
        title="Backlog"
        rows={readers.filter(({ stream }) => stream === 'AUDIT')}
        empty="Unknown, because NATS's streams cannot be read."
        columns={{
          Backend: ({ name }) => BACKEND_LABELS[name] ?? name,
          'Records waiting': (reader) => formatNumber(reader.waiting),
        }}
      />
      <section class="sheet spaced">
        <h2>Records</h2>
        {deadCount === 0 && <p>No backend has rejected a record.</p>}
        {deadCount !== undefined && deadCount > 0 && (
          <p>
            <b class="urgent">{formatCount(deadCount, 'rejected record')}.</b> To see why, run{' '}
            <code>colonnade audit dead</code>.
          </p>
        )}
        <p class="faint">
          {hasGlobalPermission('audit:read') ? (
            <a href={linkTo(['activity'])}>Search the audit log</a>
          ) : (
            'Your role does not cover the records themselves.'
          )}
        </p>
      </section>
      <HashChain />
    </div>
  );
}

/** A search checks every line that it reads. Checking the whole log takes too long for a request. */
function HashChain() {
  const canRead = hasGlobalPermission('audit:read');
  const { data, error, isStale } = useLoad(
    (signal) => (canRead ? callApi('GET /audit', { query: { limit: RECORDS_CHECKED }, signal }) : undefined),
    [],
  );
  const brokenCount = data?.unverified ?? 0;
  const intactCount = data?.items.length ?? 0;
  const isVerified = brokenCount === 0 && intactCount > 0;
  return (
    <section class="sheet spaced" aria-label="Hash chain" aria-busy={isStale}>
      <h2>
        Hash chain {brokenCount > 0 && <StatusBadge tone="failing" text="Broken" />}
        {isVerified && <StatusBadge tone="working" text="Latest records verified" />}
        {!isStale && brokenCount + intactCount === 0 && <StatusBadge tone="unknown" />}
      </h2>
      {brokenCount > 0 && <p class="urgent">{formatCount(brokenCount, 'recent line')} failed the check.</p>}
      {isVerified && (
        <p>The latest {intactCount === 1 ? 'record matches' : `${intactCount} records match`} the chain.</p>
      )}
      {error && <p>Could not check it: {error.message}.</p>}
      {!canRead && <p class="faint">Only admins and auditors can check it.</p>}
      <p class="faint">
        To check the whole log, run <code>colonnade audit verify</code>.
      </p>
    </section>
  );
}
