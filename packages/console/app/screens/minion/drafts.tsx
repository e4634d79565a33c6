import { orderedText } from '@colonnade/value/json';
import { useComputed } from '@preact/signals';
import { useMemo, useState } from 'preact/hooks';
import { ApiError, hasStatus } from '../../api/client.ts';
import { refresh, useAction } from '../../api/load.ts';
import { restore } from '../../api/pillars.ts';
import { ifProposed, writeEach } from '../../api/write.ts';
import { allDrafts, dropDraft } from '../../editor/drafts.ts';
import { type Change, saveChange } from '../../editor/save.ts';
import type { MinionId } from '../../editor/task.ts';
import { describeDraft } from '../../editor/waiting.tsx';
import { linkTo } from '../../lib/address.ts';
import { formatCount } from '../../lib/format.ts';
import { Button } from '../../parts/controls.tsx';
import { useReason } from '../../parts/reason.tsx';
import { ActionError } from '../../parts/states.tsx';
import { announce, announceProposed } from '../../parts/toast.tsx';

/** The drafts that a minion's screen previews as if they were saved. */
export type Drafts = { minion: MinionId; all: readonly Change[] };

export function useDrafts(minion: MinionId): Drafts {
  // Typing in another draft must not reload the preview.
  const previewKey = useComputed(() =>
    orderedText(listPreviewedChanges(minion).map(({ pillar, value }) => [pillar.pid, pillar.etag, value])),
  );
  return useMemo(() => ({ minion, all: listPreviewedChanges(minion) }), [previewKey.value]);
}

function listPreviewedChanges({ master, minion_id }: MinionId): Change[] {
  return allDrafts().flatMap(({ preview }) =>
    preview?.minion.master === master && preview.minion.minion_id === minion_id ? [preview.change] : [],
  );
}

function discardChange({ pillar }: Change): void {
  dropDraft({ kind: 'change', pid: pillar.pid });
}

/** Lists unsaved changes and saves them one at a time. Any that are not saved remain as drafts. */
export function Tray({ drafts }: { drafts: Drafts }) {
  const { run, error } = useAction();
  const { reason, field } = useReason('Reason (optional)');
  const [proposed, setProposed] = useState<{ id: string; change: Change }[]>([]);
  const saveAll = async () => {
    const undos: (() => Promise<unknown>)[] = [];
    const ids = proposed.map(({ id }) => id);
    const saveOne = async (change: Change) => {
      const { pillar } = change;
      await saveChange(change, reason ?? '')
        .then(({ clock }) => undos.push(() => restore(pillar, clock, pillar.clock)))
        .catch(
          ifProposed((id) => {
            ids.push(id);
            setProposed((earlier) => [...earlier, { id, change }]);
          }),
        )
        .catch((error) => {
          const conflict = `someone else changed ${pillar.name} in the meantime. Select it and click Change to see both values`;
          throw hasStatus(error, 412) ? new ApiError(412, conflict) : error;
        });
      discardChange(change);
    };
    try {
      await writeEach(drafts.all.map((change) => () => saveOne(change)));
    } finally {
      // Report the writes that succeeded, even if a later one failed.
      if (ids.length > 0) announceProposed(ids, undos.length);
      else if (undos.length > 0) announce(`${formatCount(undos.length, 'change')} saved.`, undos);
      else refresh();
    }
  };
  return (
    <div class="tray">
      <i class="draft" />
      <b>{formatCount(drafts.all.length, 'change')} not saved</b>
      <span class="faint">{drafts.all.map(({ pillar }) => describeDraft(pillar)).join(', ')}</span>
      <div class="row">
        {field}
        <Button class="main" disabled={reason === undefined} onClick={() => run(saveAll)}>
          Save all
        </Button>
        <Button onClick={() => drafts.all.forEach(discardChange)}>Discard</Button>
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
