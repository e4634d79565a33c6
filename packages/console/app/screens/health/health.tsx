import type { HealthProblem, HealthReport } from '@colonnade/contracts';
import { useState } from 'preact/hooks';
import { call } from '../../api/client.ts';
import { type Loaded, useAction, useLoad } from '../../api/load.ts';
import { mayEverywhere } from '../../api/rights.ts';
import { linkTo } from '../../lib/address.ts';
import { formatAgo, formatClock, formatNumber } from '../../lib/format.ts';
import { Button } from '../../parts/controls.tsx';
import { Icon } from '../../parts/icon.tsx';
import { Sheet } from '../../parts/sheet.tsx';
import { ActionError, Await } from '../../parts/states.tsx';
import { announce } from '../../parts/toast.tsx';
import { Figures } from './figures.tsx';
import { RunHooks } from './run-hooks.tsx';
import { Subscriptions } from './subscriptions.tsx';
import { Timeline } from './timeline.tsx';

/** The Health screen: summary figures, current problems, and a timeline of the last day and the next 90 days. */
export function Health({ report }: { report: Loaded<HealthReport> }) {
  const count = report.data?.problems.length;
  return (
    <div class="page flowing">
      <div class="title">
        <h1>
          {count === undefined
            ? 'Health'
            : (['Nothing needs attention', 'One problem needs attention'][count] ??
              `${count} problems need attention`)}
        </h1>
        {report.data && <p class="facts">checked at {formatClock(report.data.at)}</p>}
      </div>
      <Await loaded={report} what="the health report">
        {(data) => <Report report={data} />}
      </Await>
    </div>
  );
}

function Report({ report }: { report: HealthReport }) {
  const { problems, services, readers } = report;
  const keys = useLoad((signal) => call('GET /keys', { signal }), []).data?.items;
  return (
    <>
      <Figures report={report} />
      <ul class="needs">
        {problems.map((problem) => (
          <ProblemItem key={`${problem.title} ${problem.run?.event}`} {...problem} />
        ))}
        {report.warnings?.map((warning) => (
          <li key={warning} class="soon">
            <Icon name="soon" />
            <div>
              <p>{warning}</p>
            </div>
          </li>
        ))}
      </ul>
      <Timeline report={report} keys={keys} />
      <Subscriptions />
      <div class="sheets">
        <Sheet
          title="Services"
          rows={services}
          columns={{
            Process: (one) => one.name,
            Version: (one) => one.version,
            Started: (one) => formatAgo(one.started_at),
          }}
        />
        <Sheet
          title="Streams"
          rows={readers}
          columns={{
            Stream: (one) => one.stream,
            Reader: (one) => one.name,
            Waiting: (one) => formatNumber(one.waiting),
          }}
        />
        {keys && (
          <Sheet
            title="Encryption keys"
            rows={keys}
            columns={{
              Key: (one) => one.name,
              Version: (one) => one.version,
              State: (one) => one.state,
              Values: (one) => formatNumber(one.values),
            }}
          />
        )}
      </div>
    </>
  );
}

function ProblemItem({ kind, urgency, title, detail, run, unknown, proposal }: HealthProblem) {
  const [isAsking, setAsking] = useState(false);
  const action = useAction();
  const isOfGeneration = kind === 'generation' || run?.event.startsWith('policy-generation-');
  const generate = async () => {
    await call('POST /generations', { body: { all: true } });
    announce('A new generation will start shortly.');
  };
  return (
    <li class={urgency}>
      <Icon name={urgency === 'now' ? 'failed' : 'soon'} />
      <div>
        <h2>{title}</h2>
        <p>
          {proposal === undefined ? (
            detail
          ) : (
            <a href={linkTo(['proposals', proposal])}>Review and acknowledge it</a>
          )}
        </p>
        {unknown && <p>Until then, these checks are unknown: {unknown.join(', ')}.</p>}
      </div>
      {isOfGeneration && mayEverywhere('pillar:write') && (
        <Button onClick={() => action.run(generate)}>Generate all policies again</Button>
      )}
      {!isOfGeneration && run && mayEverywhere('hook:run') && (
        <Button onClick={() => setAsking(true)}>Run the hooks again</Button>
      )}
      {isAsking && run && <RunHooks key={run.subject} {...run} onClose={() => setAsking(false)} />}
      <ActionError error={action.error} />
    </li>
  );
}
