import { showName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { ApiError, hasStatus } from '../../api/client.ts';
import { refresh, useAction } from '../../api/load.ts';
import { restore, saveOutline, saveValue } from '../../api/pillars.ts';
import { Proposed, writeEach } from '../../api/write.ts';
import { formatCount } from '../../lib/format.ts';
import { describeScope } from '../../lib/scopes.ts';
import { Button } from '../../parts/controls.tsx';
import { ActionError } from '../../parts/states.tsx';
import { announce, announceProposed } from '../../parts/toast.tsx';
import { type Draft, useLeaveWarning } from '../../parts/unsaved.tsx';

export type Drafts = ReturnType<typeof useDrafts>;

/** The unsaved changes of one minion's screen, at most one for each pillar. */
export function useDrafts() {
  const [all, setAll] = useState<readonly Draft[]>([]);
  useLeaveWarning(all.length > 0);
  const drop = (pid: string) => setAll((drafts) => drafts.filter(({ pillar }) => pillar.pid !== pid));
  const put = (draft: Draft) => {
    drop(draft.pillar.pid);
    setAll((drafts) => [...drafts, draft]);
  };
  return { all, put, drop, discard: () => setAll([]) };
}

/** Lists unsaved changes, and saves them one by one. What is not saved stays. */
export function Tray({ drafts }: { drafts: Drafts }) {
  const { run, error } = useAction();
  const save = async () => {
    const undos: (() => Promise<unknown>)[] = [];
    const saveOne = async ({ pillar, value, asOutline }: Draft) => {
      const saved = asOutline
        ? saveOutline(pillar, value, '', asOutline.hidden)
        : saveValue(pillar, value, '');
      const { clock } = await saved.catch((thrown) => {
        if (thrown instanceof Proposed) drafts.drop(pillar.pid);
        refresh();
        const conflict = `somebody changed ${pillar.name} meanwhile. Choose it and press Change to see both values`;
        throw hasStatus(thrown, 412) ? new ApiError(412, conflict) : thrown;
      });
      undos.push(() => restore(pillar, clock, pillar.clock));
      drafts.drop(pillar.pid);
    };
    const proposals = await writeEach(drafts.all.map((draft) => () => saveOne(draft)));
    if (proposals.length > 0) announceProposed(proposals, undos.length);
    else announce(`${formatCount(undos.length, 'change')} saved.`, undos);
  };
  return (
    <div class="tray">
      <i class="draft" />
      <b>{formatCount(drafts.all.length, 'change')} not saved</b>
      <span class="faint">
        {drafts.all
          .map(({ pillar }) => `${showName(pillar.name)} for ${describeScope(pillar.pillarenv).name}`)
          .join(', ')}
      </span>
      <div class="row">
        <Button class="main" onClick={() => run(save)}>
          Save all
        </Button>
        <Button onClick={drafts.discard}>Discard</Button>
      </div>
      <ActionError error={error} />
    </div>
  );
}
