import { formatPillarName } from '@colonnade/api-client/lookups';
import type { ProposalView, ProposedPillar } from '@colonnade/contracts';
import { useState } from 'preact/hooks';
import { callApi, withReasonHeader } from '../../api/client.ts';
import { useAction } from '../../api/load.ts';
import { hasPermissionOn } from '../../api/permissions.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Button } from '../../components/controls.tsx';
import { ActionError } from '../../components/states.tsx';
import { showToast } from '../../components/toast.tsx';
import { findDraft } from '../../editor/drafts.ts';
import { type EditorTask, openEditor } from '../../editor/task.ts';
import { formatDateTime } from '../../lib/format.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { linkTo } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';

/** Links to a proposal's pillars. A closed proposal also offers to propose its values again, or to erase them. */
export function ProposalPillars({ proposal }: { proposal: ProposalView }) {
  const { id, pillars = [], kept } = proposal;
  if (pillars.length === 0 && kept === undefined) return null;
  return (
    <section class="sheet" aria-label="Pillars">
      <h2>Pillars</h2>
      <ul>
        {pillars.map((pillar) => (
          <PillarRow key={`${pillar.pillarenv} ${pillar.name}`} pillar={pillar} proposal={proposal} />
        ))}
        {kept && (
          <li>
            <p class="faint">
              The proposed values are kept until {formatDateTime(kept.until)}, without secrets.
            </p>
            {kept.may_erase && <EraseButton id={id} />}
          </li>
        )}
      </ul>
    </section>
  );
}

function PillarRow({ pillar, proposal }: { pillar: ProposedPillar; proposal: ProposalView }) {
  const { pid, name, pillarenv, proposed } = pillar;
  const { run, error } = useAction();
  const scope = describeScope(pillarenv);
  const task: EditorTask = pid === undefined ? { kind: 'create', pillarenv, name } : { kind: 'change', pid };
  const hasDraft = findDraft(task) !== undefined;
  const open = async () => {
    const { draftProposedPillar } = await import('../../editor/forms.tsx');
    if (!hasDraft) await draftProposedPillar(task, pillar, proposal.reason);
    openEditor({ task });
  };
  // A repository's values are proposed again from its files.
  const isOffered = proposed && !proposal.repository && !proposal.for_git;
  return (
    <li>
      <p>
        <a href={pid === undefined ? scope.link : linkTo(['pillars', pid])}>
          {formatPillarName(name)} for {scope.name}
        </a>
      </p>
      {isOffered && hasPermissionOn('pillar:write', pillar) && (
        <div class="row">
          <Button class="main" onClick={() => run(open)}>
            {hasDraft ? 'Open your draft' : 'Propose again'}
          </Button>
        </div>
      )}
      <ActionError error={error} />
    </li>
  );
}

function EraseButton({ id }: { id: string }) {
  const [isAsking, setAsking] = useState(false);
  const erase = async (reason: string) => {
    const request = { params: { id }, query: { erase: 'true' }, headers: withReasonHeader(reason) } as const;
    await callApi('POST /proposals/:id/close', request);
    showToast('The values were erased.');
    focusOn('main');
  };
  if (!isAsking)
    return (
      <div class="row">
        <Button onClick={() => setAsking(true)}>Erase the values…</Button>
      </div>
    );
  return (
    <ConfirmForm title="Erase the values" action="Erase" onConfirm={erase} onCancel={() => setAsking(false)}>
      <p>Only the names of the changes remain. This cannot be undone.</p>
    </ConfirmForm>
  );
}
