import { formatName } from '@colonnade/value/json';
import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { submitWrite } from '../../api/write.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { useSafeguards } from '../../components/safeguards.tsx';
import { ActionError } from '../../components/states.tsx';
import { showToast } from '../../components/toast.tsx';
import { useFormField } from '../../editor/form-drafts.ts';
import { formatCount, fromDateTimeLocalInput, toDateTimeLocalInput } from '../../lib/format.ts';
import { describeScope } from '../../lib/scopes.ts';

const GROUPS = [
  ['update', 'Will be reverted'],
  ['create', 'Will be restored'],
  ['delete', 'Will be deleted'],
  ['conflicts', 'Cannot be put back'],
] as const;

/** Restores all pillars of a scope to a point in time, after showing which ones would change. */
export function ScopeRestore({ pillarenv, onClose }: { pillarenv: string; onClose: () => void }) {
  const title = `Put all pillars of ${formatName(describeScope(pillarenv).name)} back`;
  const [timeText, setTimeText] = useFormField(title, 'time', '');
  const restoreTime = fromDateTimeLocalInput(timeText);
  const { data, error, isStale } = useLoad(
    (signal) =>
      restoreTime
        ? callApi('POST /scopes/restore', { body: { pillarenv, at: restoreTime, dry_run: true }, signal })
        : undefined,
    [restoreTime],
  );
  const plan = isStale ? undefined : data;
  const count = plan ? plan.create.length + plan.update.length + plan.delete.length : 0;
  const isBlocked = plan !== undefined && (plan.conflicts.length > 0 || plan.next_cursor !== null);
  const isHeld = Boolean(useSafeguards(pillarenv).data?.covering.length);
  const save =
    plan &&
    (async (reason: string) => {
      const request = { body: { pillarenv, at: BigInt(plan.at) }, headers: { 'if-match': plan.etag } };
      await submitWrite('POST /scopes/restore', request, { pillarenv }, reason);
      onClose();
      showToast(`${formatCount(count, 'pillar')} put back.`);
    });
  return (
    <ConfirmForm
      title={title}
      action={`Save ${formatCount(count, 'change')}`}
      isHeld={isHeld}
      onConfirm={count > 0 && !isBlocked && plan?.refusal === undefined ? save : undefined}
      onCancel={onClose}
    >
      <label class="check">
        As they were at
        <input
          type="datetime-local"
          max={toDateTimeLocalInput(Date.now())}
          defaultValue={timeText}
          onChange={({ currentTarget }) => setTimeText(currentTarget.value)}
        />
      </label>
      {GROUPS.filter(([group]) => plan?.[group].length).map(([group, label]) => (
        <p key={group}>
          <b>{label}:</b>{' '}
          <span class="mono">{plan?.[group].map(({ name }) => formatName(name)).join(', ')}</span>
        </p>
      ))}
      {plan?.warnings?.map((warning) => (
        <p key={warning}>{warning}.</p>
      ))}
      {plan && !isBlocked && (
        <p class="faint">
          {count === 0
            ? 'The pillars already match their state at that time.'
            : 'There is no Undo, but the current values stay in the history.'}
        </p>
      )}
      {isBlocked && (
        <p class="alarm">
          This cannot be done in one step. Use <code>colonnade scope restore</code>.
        </p>
      )}
      {plan?.refusal && <p class="alarm">This would be refused: {plan.refusal}</p>}
      <ActionError error={error} />
    </ConfirmForm>
  );
}
