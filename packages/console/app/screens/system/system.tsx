import { toCondensedReport } from '@colonnade/api-client/condensed-health';
import type { HealthReport } from '@colonnade/contracts';
import { formatName } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { canReadEstate } from '../../api/client.ts';
import { type LoadState, useLoad } from '../../api/load.ts';
import { hasServicePermission } from '../../api/permissions.ts';
import { AccessDenied, Await } from '../../components/states.tsx';
import { listFindings } from '../health/findings.ts';
import { formatHealthHeadline, Health } from '../health/health.tsx';
import { Problems } from '../health/problems.tsx';
import { Services } from '../services/services.tsx';
import { AuditBackends } from './audit.tsx';
import { CertificateRotationsView } from './certificates.tsx';
import { Diagram } from './diagram.tsx';
import { SystemFrame } from './frame.tsx';
import { Generations } from './generations.tsx';
import { EarlyWarnings, PartHealthSummary } from './summary.tsx';
import { EstateStoreView, KmsKeysView, MastersView, NatsStreamsView } from './table-views.tsx';
import { TaskDetail } from './task.tsx';
import { Tasks } from './tasks.tsx';
import type { ViewId } from './views.ts';

type SystemProps = { view: ViewId; item: string | undefined; health: LoadState<HealthReport> };

/** The System screen: the diagram, or one of the views that it leads to. `item` is a task, a service or a master. */
export function SystemScreen({ view, item, health }: SystemProps) {
  if (view === 'tasks' && item) return <TaskDetail key={item} id={item} />;
  if (view === 'events' && item)
    return hasServicePermission('estate:read', item) ? (
      <ServicePage key={item} id={item} report={health.data} />
    ) : (
      <AccessDenied subject={`the service ${formatName(item)}`} />
    );
  if (view === 'events' && !canReadEstate()) {
    return (
      <SystemFrame view={view}>
        <Services />
      </SystemFrame>
    );
  }
  if (view === 'health') {
    return (
      <SystemFrame view={view} title={formatHealthHeadline(health.data)} checkedAt={health.data?.at}>
        <Health report={health} />
      </SystemFrame>
    );
  }
  if (view === 'tasks') {
    return (
      <SystemFrame view={view}>
        <Tasks />
      </SystemFrame>
    );
  }
  return (
    <SystemFrame view={view} checkedAt={health.data?.at}>
      <Await loaded={health} subject="the state of the system">
        {(report) => (
          <>
            {view !== 'diagram' && <PartHealthSummary report={report} view={view} />}
            {renderView(view, report, item)}
          </>
        )}
      </Await>
    </SystemFrame>
  );
}

/** Loaded on demand, because many installations have no services. */
function ServicePage({ id, report }: { id: string; report: HealthReport | undefined }) {
  const loaded = useLoad(() => import('../services/service.tsx'), []);
  return (
    <SystemFrame view="events" item={id}>
      <Await loaded={loaded} subject="this service">
        {({ ServiceDetail }) => <ServiceDetail id={id} report={report} />}
      </Await>
    </SystemFrame>
  );
}

function renderView(
  view: Exclude<ViewId, 'health' | 'tasks'>,
  report: HealthReport,
  item?: string,
): ComponentChildren {
  switch (view) {
    case 'diagram':
      return (
        <>
          <Diagram report={report} />
          <Problems findings={listFindings(toCondensedReport(report)).filter(({ problem }) => problem)}>
            <EarlyWarnings report={report} />
          </Problems>
        </>
      );
    case 'events':
      return <Services />;
    case 'generations':
      return <Generations />;
    case 'audit':
      return <AuditBackends report={report} />;
    case 'certificates':
      return <CertificateRotationsView report={report} />;
    case 'masters':
      return <MastersView selectedId={item} report={report} />;
    case 'keys':
      return <KmsKeysView />;
    case 'api':
      return <EstateStoreView report={report} />;
    case 'nats':
      return <NatsStreamsView report={report} />;
  }
}
