import { callApi } from '../../api/client.ts';
import { refreshScreen } from '../../api/load.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { showToast } from '../../components/toast.tsx';

/** Repeats the failed run with the ID `retry`. */
export function RetryHooksForm({
  event,
  retry,
  onClose,
}: {
  event: string;
  retry: string;
  onClose: () => void;
}) {
  const run = async () => {
    const { status, results, fault } = await callApi('POST /hooks/:event/run', {
      params: { event },
      body: { retry },
    });
    const lastResult = results.at(-1);
    if (status === 'error')
      throw new Error(
        fault ?? `${lastResult?.hook} failed again, ${lastResult?.reason} ${lastResult?.message}`,
      );
    onClose();
    showToast(`The hooks of ${event} ${lastResult ? 'ran' : 'had nothing left to run'}.`);
    refreshScreen();
  };
  return (
    <ConfirmForm
      title={`Repeat this run of ${event}`}
      action="Run"
      onConfirm={run}
      asksReason={false}
      onCancel={onClose}
    >
      <p>
        The hooks that failed or were skipped run with the same variables. Those that succeeded don’t run
        again.
      </p>
    </ConfirmForm>
  );
}
