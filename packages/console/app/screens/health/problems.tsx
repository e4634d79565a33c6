import type { HealthProblem, Part } from '@colonnade/contracts';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { useAction } from '../../api/load.ts';
import { mayEverywhere } from '../../api/rights.ts';
import { linkTo } from '../../lib/address.ts';
import { Button } from '../../parts/controls.tsx';
import { Icon } from '../../parts/icon.tsx';
import { ActionError } from '../../parts/states.tsx';
import { startGeneration } from '../system/generations.tsx';
import { PARTS } from '../system/parts.ts';
import { linkToView, VIEWS } from '../system/views.ts';
import { RunHooks } from './run-hooks.tsx';

type ProblemsProps = {
  problems: readonly HealthProblem[];
  /** If this is set, each problem links to the view of its part. */
  linksBy?: readonly Part[];
  /** More items for the same list. */
  children?: ComponentChildren;
};

export function Problems({ problems, linksBy, children }: ProblemsProps) {
  return (
    <ul class="needs">
      {problems.map((problem) => (
        <ProblemItem
          key={`${problem.title} ${problem.run?.event}`}
          {...problem}
          part={linksBy?.find((one) => one.problems.includes(problem.title))}
        />
      ))}
      {children}
    </ul>
  );
}

function ProblemItem({
  kind,
  urgency,
  title,
  detail,
  run,
  unknown,
  proposal,
  part,
}: HealthProblem & { part?: Part }) {
  const [isAsking, setAsking] = useState(false);
  const action = useAction();
  const isOfGeneration = kind === 'generation' || run?.event.startsWith('policy-generation-');
  const view = part && PARTS[part.name].view;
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
        {view && <a href={linkToView(view)}>{VIEWS[view].title}</a>}
      </div>
      {isOfGeneration && mayEverywhere('pillar:write') && (
        <Button onClick={() => action.run(() => startGeneration(true))}>Generate all policies again</Button>
      )}
      {!isOfGeneration && run && mayEverywhere('hook:run') && (
        <Button onClick={() => setAsking(true)}>Run the hooks again</Button>
      )}
      {isAsking && run && <RunHooks key={run.subject} {...run} onClose={() => setAsking(false)} />}
      <ActionError error={action.error} />
    </li>
  );
}
