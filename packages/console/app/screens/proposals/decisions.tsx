import type { ProposalPlan, ProposalView } from '@colonnade/contracts';
import { useLayoutEffect, useState } from 'preact/hooks';
import { callApi, isAdmin, withReasonHeader } from '../../api/client.ts';
import { isTransient, refreshScreen, useAction, useLoad } from '../../api/load.ts';
import { canAcknowledgeEmergency, isApproverOf, isCurrentUser } from '../../api/protections.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Button } from '../../components/controls.tsx';
import { ActionError } from '../../components/states.tsx';
import { showToast } from '../../components/toast.tsx';
import { Checkbox } from '../../editor/choices.tsx';
import { formatCount } from '../../lib/format.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { hasUnlistedEffects } from './plan.tsx';

/** Steps that cannot be undone, and therefore ask for confirmation. */
const STEPS = {
  'Approve and apply': { route: 'apply', done: 'approved and applied' },
  Apply: { route: 'apply', done: 'applied' },
  Reject: { route: 'close', done: 'rejected' },
  Withdraw: { route: 'close', done: 'withdrew' },
  Acknowledge: { route: 'acknowledge', done: 'acknowledged' },
} as const;
type Step = keyof typeof STEPS;

type Props = { proposal: ProposalView; plan?: ProposalPlan; isStale?: boolean };

/** The actions that the user may take on a waiting proposal. */
export function ProposalDecisionButtons({ proposal, plan, isStale }: Props) {
  const { id, state, author } = proposal;
  const [pendingStep, setPendingStep] = useState<Step>();
  const { run, error, isBusy } = useAction();
  const acknowledgeCheck = useLoad(
    () => (state === 'overridden' ? canAcknowledgeEmergency(proposal) : undefined),
    [id],
  );
  const [isOnlyApproved, setOnlyApproved] = useState(false);
  // A confirmation is only good for the plan that was on the screen when it was opened.
  useLayoutEffect(() => setPendingStep(undefined), [plan?.digest]);
  const sendDecision = async (pastTense: string, send: () => Promise<unknown>) => {
    await send().catch((error) => {
      // A refusal usually means that the plan or the proposal has changed.
      refreshScreen();
      throw error;
    });
    showToast(`You ${pastTense} it.`);
    // This component disappears once the proposal has ended.
    if (pastTense !== 'approved') focusOn('main');
  };
  const decide = (pastTense: string, send: () => Promise<unknown>) =>
    run(async () => {
      setPendingStep(undefined);
      setOnlyApproved(false);
      focusOn('.decisions');
      await sendDecision(pastTense, send);
    });
  const params = { id };
  const approve = () =>
    callApi('POST /proposals/:id/approve', { params, body: { digest: plan?.digest ?? '' } });
  const approveAndApply = async () => {
    await approve();
    await callApi('POST /proposals/:id/apply', { params }).catch((error) => {
      setOnlyApproved(true);
      // The toast stays up even if the page cannot be reloaded.
      showToast(
        `You approved it, but ${isTransient(error) ? 'it may not have been' : 'it was not'} applied.`,
      );
      throw error;
    });
  };
  const runStep = async (step: Step, reason: string, erases: boolean) => {
    const { route, done } = STEPS[step];
    const request = { params, headers: withReasonHeader(reason) };
    const send = () =>
      erases
        ? callApi('POST /proposals/:id/close', { ...request, query: { erase: 'true' } })
        : callApi(`POST /proposals/:id/${route}`, request);
    if (route === 'apply') return decide(done, step === 'Approve and apply' ? approveAndApply : send);
    // A form with a reason stays open until it has worked.
    await sendDecision(done, send);
    setPendingStep(undefined);
  };
  const isLastApproval = plan?.may.approve && lacksOnlyOwnApproval(plan);
  // It must be possible to close a proposal even if its plan fails.
  const canClose = plan?.may.close ?? (state === 'open' && (isCurrentUser(author) || isAdmin()));
  const offeredSteps: [Step, boolean | undefined][] = [
    ['Apply', plan?.may.apply],
    ['Acknowledge', acknowledgeCheck.data],
    [isCurrentUser(author) ? 'Withdraw' : 'Reject', canClose],
  ];
  const disabled = isBusy || isStale;
  const cancel = () => {
    setPendingStep(undefined);
    focusOn('.decisions');
  };
  return (
    <div class="decisions" tabIndex={-1} aria-busy={acknowledgeCheck.isStale}>
      <ActionError
        error={error}
        lead={
          isOnlyApproved ? `Approved, but ${isTransient(error) ? 'possibly ' : ''}not applied` : undefined
        }
      />
      {pendingStep ? (
        <ConfirmStep step={pendingStep} plan={plan} onConfirm={runStep} onCancel={cancel} />
      ) : (
        <div class="row">
          {isLastApproval && (
            <Button class="main" disabled={disabled} onClick={() => setPendingStep('Approve and apply')}>
              Approve and apply
            </Button>
          )}
          {plan?.may.approve && (
            <Button
              class={isLastApproval ? undefined : 'main'}
              disabled={disabled}
              onClick={() => decide('approved', approve)}
            >
              Approve
            </Button>
          )}
          {offeredSteps.map(
            ([step, isOffered]) =>
              isOffered && (
                <Button
                  key={step}
                  class={STEPS[step].route === 'close' ? undefined : 'main'}
                  disabled={disabled}
                  onClick={() => setPendingStep(step)}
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

/** Whether the user's approval would be the last one that the plan needs, given that the user may approve it. */
function lacksOnlyOwnApproval({ needs, approver_groups: groups }: ProposalPlan): boolean {
  const unmet = needs.filter(({ approvals, approved_by }) => approved_by.length < approvals);
  return (
    unmet.length > 0 &&
    unmet.every(
      ({ protection, approvals, approvers, approved_by }) =>
        approved_by.length + 1 === approvals &&
        (needs.length === 1 || isApproverOf({ approvers, approver_groups: groups?.[protection] })),
    )
  );
}

type ConfirmStepProps = {
  step: Step;
  plan: ProposalPlan | undefined;
  onConfirm: (step: Step, reason: string, erases: boolean) => Promise<void>;
  onCancel: () => void;
};

function ConfirmStep({ step, plan, onConfirm, onCancel }: ConfirmStepProps) {
  const isApply = STEPS[step].route === 'apply';
  const [erases, setErases] = useState(false);
  const affected = plan && !hasUnlistedEffects(plan) && !plan.withheld ? plan.effects?.affected : undefined;
  return (
    <ConfirmForm
      title={`${step} this ${step === 'Acknowledge' ? 'emergency' : 'proposal'}`}
      action={isApply && affected !== undefined ? `${step} for ${formatCount(affected, 'minion')}` : step}
      onConfirm={(reason) => onConfirm(step, reason, erases)}
      asksReason={!isApply}
      onCancel={onCancel}
      otherButton={
        STEPS[step].route === 'close' && (
          <Checkbox isChecked={erases} onChange={setErases}>
            Erase its values now
          </Checkbox>
        )
      }
    >
      {isApply && <p>This saves the changes shown below.</p>}
      {STEPS[step].route === 'close' && <p>It keeps its plain values for 30 days, but not its secrets.</p>}
    </ConfirmForm>
  );
}
