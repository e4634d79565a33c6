import type { HealthReport, IngressTlsReport } from '@colonnade/contracts';
import { RecordFieldList } from '../../components/modal.tsx';
import { Table } from '../../components/table.tsx';
import { formatAgo, formatDateTime } from '../../lib/format.ts';
import { getPartHealth } from './parts.ts';
import { getNodeRotationStatus, getTlsRotationStatus } from './rotation-state.ts';
import { StatusBadge } from './status-badge.tsx';

/** Each IngressTLS, with its Secrets and the progress of its nodes. */
export function CertificateRotationsView({ report }: { report: HealthReport }) {
  const { rotations } = report;
  if (rotations === undefined) return null;
  const isUncertain = getPartHealth(report, 'tls-rotator').note !== undefined;
  return (
    <div class="sheets single">
      {rotations.length === 0 && (
        <p class="sheet faint">
          {isUncertain
            ? 'The rotations are unknown.'
            : 'The cluster has no IngressTLS yet. Create one for each certificate that you want copied.'}
        </p>
      )}
      {rotations.map((rotation) => (
        <Rotation key={rotation.name} rotation={rotation} isUncertain={isUncertain} />
      ))}
    </div>
  );
}

function Rotation({ rotation, isUncertain }: { rotation: IngressTlsReport; isUncertain: boolean }) {
  const { name, source, conditions, targets, failures, nodes, drop_old_at: dropAt } = rotation;
  const { tone, text } = getTlsRotationStatus(rotation);
  const ready = conditions.find(({ type }) => type === 'Ready');
  const counts = Object.entries(targets).flatMap(([state, count]) => (count > 0 ? `${count} ${state}` : []));
  return (
    <section class="sheet" aria-label={name}>
      <h2>
        {name}{' '}
        {isUncertain ? (
          <StatusBadge tone="unknown" text={`Last known: ${text}`} />
        ) : (
          <StatusBadge tone={tone} text={text} />
        )}
      </h2>
      <RecordFieldList
        rows={{
          Status: ready && [ready.reason, ready.message].filter(Boolean).join(': '),
          Source: `${source.namespace}/${source.name}`,
          Expires: source.not_after && formatDateTime(source.not_after),
          Secrets: counts.join(', ') || 'none updated yet',
          Failures: failures.map(({ namespace, reason }) => `${namespace}: ${reason}`).join('; '),
          'Old CAs': dropAt && `kept until at least ${formatDateTime(dropAt)}`,
        }}
      />
      {nodes.length > 0 && (
        <Table
          title={`Nodes of ${name}`}
          rows={nodes}
          columns={{
            Node: (node) => node.name,
            Address: (node) => node.address,
            Phase: (node) => <StatusBadge {...getNodeRotationStatus(node)} />,
            Message: (node) => node.message,
            'Last finished': (node) => node.finished_at && formatAgo(node.finished_at),
          }}
        />
      )}
    </section>
  );
}
