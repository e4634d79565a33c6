import { stringifyOrdered } from '@colonnade/value/json';
import { useComputed } from '@preact/signals';
import { useMemo, useState } from 'preact/hooks';
import { ApiError, isApiErrorWithStatus } from '../../api/client.ts';
import { refreshScreen, useAction } from '../../api/load.ts';
import { restorePillar } from '../../api/pillars.ts';
import { catchProposed, runWritesCollectingProposals } from '../../api/write.ts';
import { Button } from '../../components/controls.tsx';
import { buildReasonField, type ReasonState, submitWithReason } from '../../components/reason.tsx';
import { ActionError } from '../../components/states.tsx';
import { showProposedToast, showToast } from '../../components/toast.tsx';
import { type Draft, dropDraft, listDrafts, putDraft } from '../../editor/drafts.ts';
import { describeDraft } from '../../editor/drafts-menu.tsx';
import { ChangeEffects, toPreviewChange } from '../../editor/effects.tsx';
import { saveChange, type UnsavedPillarChange } from '../../editor/save.ts';
import type { MasterAndMinionId } from '../../editor/task.ts';
import { formatCount } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';

/** The drafts that a minion's screen previews as if they were saved. */
export type PreviewedDrafts = { minion: MasterAndMinionId; changes: readonly UnsavedPillarChange[] };

export function usePreviewedDrafts(minion: MasterAndMinionId): PreviewedDrafts {
  // Typing in another draft must not reload the preview.
  const previewKey = useComputed(() =>
    stringifyOrdered(
      listPreviewedChanges(minion).map(({ pillar, value }) => [pillar.pid, pillar.etag, value]),
    ),
  );
  return useMemo(() => ({ minion, changes: listPreviewedChanges(minion) }), [previewKey.value]);
}

function listPreviewedDrafts({ master, minion_id }: MasterAndMinionId): Draft[] {
  return listDrafts().filter(
    ({ preview }) => preview?.minion.master === master && preview.minion.minion_id === minion_id,
  );
}

function listPreviewedChanges(minion: MasterAndMinionId): UnsavedPillarChange[] {
  return listPreviewedDrafts(minion).flatMap(({ preview }) => preview?.change ?? []);
}

/** The drafts are saved with one reason, which starts as all of theirs. */
function getSharedReason(minion: MasterAndMinionId): ReasonState {
  const reasons = new Set(listPreviewedDrafts(minion).flatMap(({ reason }) => reason || []));
  const update = (reason: string) => {
    for (const draft of listPreviewedDrafts(minion)) putDraft({ ...draft, reason });
  };
  return [[...reasons].join('; '), update];
}

function discardChange({ pillar }: UnsavedPillarChange): void {
  dropDraft({ kind: 'change', pid: pillar.pid });
}

/** Lists unsaved changes and saves them one at a time. Any that are not saved remain as drafts. */
export function DraftTray({ drafts }: { drafts: PreviewedDrafts }) {
  const { run, error } = useAction();
  const reasonState = getSharedReason(drafts.minion);
  const { reason, field } = buildReasonField('Reason (optional)', reasonState);
  const [proposed, setProposed] = useState<{ id: string; change: UnsavedPillarChange }[]>([]);
  const saveAll = async () => {
    const undos: (() => Promise<unknown>)[] = [];
    const ids = proposed.map(({ id }) => id);
    const saveOne = async (change: UnsavedPillarChange) => {
      const { pillar } = change;
      await saveChange(change, reason ?? '')
        .then(({ clock }) => undos.push(() => restorePillar(pillar, clock, pillar.clock)))
        .catch(
          catchProposed((id) => {
            ids.push(id);
            setProposed((earlier) => [...earlier, { id, change }]);
          }),
        )
        .catch((error) => {
          const conflict = `someone else changed ${pillar.name} in the meantime. Select it and click Change to see both values`;
          throw isApiErrorWithStatus(error, 412) ? new ApiError(412, conflict) : error;
        });
      discardChange(change);
    };
    try {
      await runWritesCollectingProposals(drafts.changes.map((change) => () => saveOne(change)));
    } finally {
      // Report the writes that succeeded, even if a later one failed.
      if (ids.length > 0) showProposedToast(ids, undos.length);
      else if (undos.length > 0) showToast(`${formatCount(undos.length, 'change')} saved.`, undos);
      else refreshScreen();
    }
  };
  return (
    <div class="tray">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <section class="consequences" aria-label="Outcome of saving all" tabIndex={0}>
        <ChangeEffects pillarenv="base" changes={drafts.changes.map(toPreviewChange)} />
      </section>
      <i class="draft" />
      <b>{formatCount(drafts.changes.length, 'change')} not saved</b>
      <span class="faint">{drafts.changes.map(({ pillar }) => describeDraft(pillar)).join(', ')}</span>
      <div class="row">
        {field}
        <Button
          class="main"
          disabled={reason === undefined}
          onClick={() => run(() => submitWithReason(reasonState, saveAll))}
        >
          Save all
        </Button>
        <Button onClick={() => drafts.changes.forEach(discardChange)}>Discard</Button>
      </div>
      <ActionError error={error} />
      {proposed.map(({ id, change }) => (
        <a key={id} href={linkTo(['proposals', id])}>
          Proposed: {describeDraft(change.pillar)}
        </a>
      ))}
    </div>
  );
}
