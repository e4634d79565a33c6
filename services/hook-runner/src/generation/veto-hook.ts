// Tells pillar-api whether a node-ready hook is installed. Mergers read that from the store.
import type { Bus } from '@colonnade/bus';
import { estateRecordGenerationVerdicts, startCall } from '@colonnade/contracts';
import { coalesceCalls } from '@colonnade/service-kit/scheduling';
import type { Runner } from '../runner.ts';

export const VETO_HOOK_EVENT = 'policy-generation-node-ready';

const BUDGET_MS = 2000;
/** An unchanged report is repeated, because the store may have been restored or replaced. */
const REPEAT_MS = 60_000;
const RETRY_MS = 2000;

type Deps = {
  bus: Pick<Bus, 'request'>;
  runner: Pick<Runner, 'hasHooks'>;
  /** Must start a generation of all minions, so that each gets policies that can be served, or stops having them. */
  onChanged(cause: string): void;
};

/**
 * Creates a function that looks for the hook, and reports if necessary.
 * @throws ColonnadeError from that function, if a hook is installed and the report failed
 */
export function createVetoHookReporter({ bus, runner, onChanged }: Deps): () => Promise<void> {
  let confirmed: boolean | undefined;
  let last: { isInstalled: boolean; repeatAtMs: number } | undefined;
  return coalesceCalls(async () => {
    const isInstalled = await runner.hasHooks(VETO_HOOK_EVENT);
    if (last?.isInstalled === isInstalled && performance.now() < last.repeatAtMs) return;
    last = { isInstalled, repeatAtMs: performance.now() + RETRY_MS };
    const report = { generation: '', verdicts: [], has_veto_hook: isInstalled };
    const reply = await bus
      .request(estateRecordGenerationVerdicts, report, startCall(BUDGET_MS))
      .catch((error) => (isInstalled ? Promise.reject(error) : undefined));
    if (reply?.had_veto_hook === undefined) return;
    // If an earlier reply was lost, the store already agrees.
    if (reply.had_veto_hook !== isInstalled || confirmed === !isInstalled)
      onChanged(isInstalled ? 'the first node-ready hook' : 'removal of the last node-ready hook');
    confirmed = isInstalled;
    last = { isInstalled, repeatAtMs: performance.now() + REPEAT_MS };
  });
}
