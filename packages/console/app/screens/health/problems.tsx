import type { HealthProblem } from '@colonnade/contracts';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { useAction } from '../../api/load.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import { Button } from '../../components/controls.tsx';
import { Icon } from '../../components/icon.tsx';
import { ActionError } from '../../components/states.tsx';
import { linkTo, route } from '../../lib/router.ts';
import { startGeneration } from '../system/generations.tsx';
import { linkToView } from '../system/views.ts';
import { type DisplayedFinding, type RemedyPage, toSystemViewRemedyPage } from './findings.ts';
import { RetryHooksForm } from './run-hooks.tsx';

type ProblemsProps = {
  findings: readonly DisplayedFinding[];
  /** More items for the same list. */
  children?: ComponentChildren;
};

/** These replace advice that names a command for something that the console can do. */
const DETAIL_OVERRIDES = new Map([
  ['dead_letters', 'Every attempt to deliver these events failed. Redeliver or discard them.'],
  ['emergency', 'It was saved without approval, so someone else has to review it.'],
]);

export function Problems({ findings, children }: ProblemsProps) {
  return (
    <ul class="needs">
      {findings.map(({ text, problem, remedy }) =>
        problem ? (
          <ProblemItem key={`${text} ${problem.check} ${problem.about}`} {...problem} remedy={remedy} />
        ) : (
          <li key={text} class="soon">
            <Icon name="soon" />
            <div>
              <p>{text}</p>
            </div>
            <RemedyLink remedy={remedy} />
          </li>
        ),
      )}
      {children}
    </ul>
  );
}

/** Links to a finding's page, unless that is already open. A finding without one leads to Health or the diagram. */
export function RemedyLink({ remedy }: { remedy: RemedyPage | undefined }) {
  const currentLink = linkTo(route.value.path);
  const { label, link } =
    remedy ?? toSystemViewRemedyPage(currentLink === linkToView('health') ? 'diagram' : 'health');
  if (link === currentLink) return null;
  return (
    <a class="remedy" href={link}>
      {label}
      <Icon name="next" />
    </a>
  );
}

function ProblemItem({
  kind,
  check = '',
  urgency,
  title,
  detail,
  run,
  unknown,
  remedy,
}: HealthProblem & { remedy?: RemedyPage }) {
  const [isConfirming, setConfirming] = useState(false);
  const action = useAction();
  const isGenerationProblem = kind === 'generation' || run?.event.startsWith('policy-generation-');
  return (
    <li class={urgency}>
      <Icon name={urgency === 'now' ? 'failed' : 'soon'} />
      <div>
        <h2>{title}</h2>
        <p>{DETAIL_OVERRIDES.get(check) ?? detail}</p>
        {unknown && <p>Until then, these checks are unknown: {unknown.join(', ')}.</p>}
      </div>
      {isGenerationProblem && hasGlobalPermission('pillar:write') && (
        <Button onClick={() => action.run(() => startGeneration(true))}>Generate all policies again</Button>
      )}
      {run?.retry && hasGlobalPermission('hook:run') && (
        <Button onClick={() => setConfirming(true)}>Run the hooks again</Button>
      )}
      <RemedyLink remedy={remedy} />
      {isConfirming && run?.retry && (
        <RetryHooksForm
          key={run.retry}
          event={run.event}
          retry={run.retry}
          onClose={() => setConfirming(false)}
        />
      )}
      <ActionError error={action.error} />
    </li>
  );
}
