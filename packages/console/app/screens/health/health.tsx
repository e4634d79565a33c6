import { toCondensedReport } from '@colonnade/api-client/condensed-health';
import type { HealthReport } from '@colonnade/contracts';
import { callApi } from '../../api/client.ts';
import { type LoadState, useLoad } from '../../api/load.ts';
import { Icon } from '../../components/icon.tsx';
import { Await } from '../../components/states.tsx';
import { listUnfinishedRotations } from '../system/rotation-state.ts';
import { linkToView } from '../system/views.ts';
import { listFindings } from './findings.ts';
import { Problems } from './problems.tsx';
import { SaltAnswerLine } from './salt-answer.tsx';
import { HealthStats } from './stats.tsx';
import { Timeline } from './timeline.tsx';

export function formatHealthHeadline(report: HealthReport | undefined): string | undefined {
  if (report === undefined) return undefined;
  const count = toCondensedReport(report).problems.length;
  if (count === 0) return 'Nothing needs attention';
  return count === 1 ? 'One problem needs attention' : `${count} problems need attention`;
}

/** The Health view: summary figures, current problems, and a timeline of the last day and the next 90 days. */
export function Health({ report }: { report: LoadState<HealthReport> }) {
  return (
    <Await loaded={report} subject="the health report">
      {(data) => <Report report={data} />}
    </Await>
  );
}

function Report({ report }: { report: HealthReport }) {
  const keys = useLoad((signal) => callApi('GET /keys', { signal }), []).data?.items;
  return (
    <>
      <SaltAnswerLine salt={report.salt} />
      <HealthStats report={toCondensedReport(report)} />
      <Problems findings={listFindings(toCondensedReport(report))}>
        {listUnfinishedRotations(report.rotations).map(({ name }) => (
          <li key={name} class="busy">
            <Icon name="run" />
            <div>
              <a href={linkToView('certificates')}>The rotation of {name} is in progress</a>
            </div>
          </li>
        ))}
      </Problems>
      <Timeline report={report} keys={keys} />
    </>
  );
}
