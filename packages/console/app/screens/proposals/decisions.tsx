import type { ProposalPlan, ProposalView } from '@colonnade/contracts';
import { useState } from 'preact/hooks';
import { call, isAdmin, withReason } from '../../api/client.ts';
import { refresh, useAction, useLoad } from '../../api/load.ts';
import { isUser, mayAcknowledge } from '../../api/protections.ts';
import { formatCount } from '../../lib/format.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { Confirm } from '../../parts/confirm.tsx';
import { Button } from '../../parts/controls.tsx';
import { ActionError } from '../../parts/states.tsx';
import { announce } from '../../parts/toast.tsx';
import { hidesEffects } from './plan.tsx';

/** Steps that cannot be undone, and therefore ask for confirmation. */
const STEPS = {
  Apply: { route: 'apply', done: 'applied' },
  Reject: { route: 'close', done: 'rejected' },
  Withdraw: { route: 'close', done: 'withdrawn' },
  Acknowledge: { route: 'acknowledge', done: 'acknowledged' },
} as const;
type Step = keyof typeof STEPS;

type Props = { proposal: ProposalView; plan?: ProposalPlan; isStale?: boolean };

/** The actions that the user may take on a waiting proposal. */
export function Decisions({ proposal, plan, isStale }: Props) {
  const { id, state, author } = proposal;
  const [asked, setAsked] = useState<Step>();
  const { run, error, isBusy } = useAction();
  const acknowledges = useLoad(() => (state === 'overridden' ? mayAcknowledge(proposal) : undefined), [id]);
  const decide = (done: string, send: () => Promise<unknown>) =>
    run(async () => {
      setAsked(undefined);
      focusOn('.decisions');
      await send().catch((thrown) => {
        // A refusal usually means that the plan or the proposal has changed.
        refresh();
        throw thrown;
      });
      announce(`You ${done} it.`);
    });
  const params = { id };
  const approve = (digest: string) =>
    decide('approved', () => call('POST /proposals/:id/approve', { params, body: { digest } }));
  const take = (step: Step, reason: string) => {
    const { route, done } = STEPS[step];
    decide(done, () => call(`POST /proposals/:id/${route}`, { params, headers: withReason(reason) }));
  };
  // It must be possible to close a proposal even if its plan fails.
  const mayClose = plan?.may.close ?? (state === 'open' && (isUser(author) || isAdmin()));
  const offered: [Step, boolean | undefined][] = [
    ['Apply', plan?.may.apply],
    ['Acknowledge', acknowledges.data],
    [isUser(author) ? 'Withdraw' : 'Reject', mayClose],
  ];
  const disabled = isBusy || isStale;
  const cancel = () => {
    setAsked(undefined);
    focusOn('.decisions');
  };
  return (
    <div class="decisions" tabIndex={-1} aria-busy={acknowledges.isStale}>
      <ActionError error={error} />
      {asked ? (
        <Ask step={asked} plan={plan} onTake={take} onCancel={cancel} />
      ) : (
        <div class="row">
          {plan?.may.approve && (
            <Button class="main" disabled={disabled} onClick={() => approve(plan.digest)}>
              Approve
            </Button>
          )}
          {offered.map(
            ([step, isOffered]) =>
              isOffered && (
                <Button
                  key={step}
                  class={STEPS[step].route === 'close' ? undefined : 'main'}
                  disabled={disabled}
                  onClick={() => setAsked(step)}
                >
                  {step}
                </Button>
              ),
          )}
        </div>
      )}
    </div>
  );
}

type AskProps = {
  step: Step;
  plan: ProposalPlan | undefined;
  onTake: (step: Step, reason: string) => void;
  onCancel: () => void;
};

function Ask({ step, plan, onTake, onCancel }: AskProps) {
  const isApply = step === 'Apply';
  const affected = plan && !hidesEffects(plan) ? plan.effects?.affected : undefined;
  return (
    <Confirm
      title={`${step} this ${step === 'Acknowledge' ? 'emergency' : 'proposal'}`}
      action={isApply && affected !== undefined ? `Apply for ${formatCount(affected, 'minion')}` : step}
      onConfirm={async (reason) => onTake(step, reason)}
      asksReason={!isApply}
      onCancel={onCancel}
    >
      {isApply && <p>This saves its changes.</p>}
    </Confirm>
  );
}
