import type { HealthReport } from '@colonnade/contracts';
import { mayEverywhere } from '../../api/rights.ts';
import { linkTo } from '../../lib/address.ts';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { Sheet } from '../../parts/sheet.tsx';

const BACKENDS: Record<string, string> = {
  file: 'Audit log',
  copy: 'Copy of the audit log',
  webhook: 'Audit webhook',
};

/** The records that each audit backend has yet to take, and those that one has rejected. */
export function AuditBackends({ report: { readers, streams } }: { report: HealthReport }) {
  const dead = streams.find(({ name }) => name === 'AUDIT_DEAD')?.messages;
  return (
    <div class="sheets">
      <Sheet
        title="Backlog"
        rows={readers.filter(({ stream }) => stream === 'AUDIT')}
        empty="Unknown, because NATS's streams cannot be read."
        columns={{
          Backend: ({ name }) => BACKENDS[name] ?? name,
          'Records waiting': (one) => formatNumber(one.waiting),
        }}
      />
      <section class="sheet spaced">
        <h2>Records</h2>
        {dead === 0 && <p>No backend has rejected a record.</p>}
        {dead !== undefined && dead > 0 && (
          <p>
            <b class="urgent">{formatCount(dead, 'rejected record')}.</b> To see why, run{' '}
            <code>colonnade audit dead</code>.
          </p>
        )}
        <p class="faint">
          {mayEverywhere('audit:read') ? (
            <a href={linkTo(['activity'])}>Search the audit log</a>
          ) : (
            'Your role does not cover the records themselves.'
          )}
        </p>
      </section>
    </div>
  );
}
