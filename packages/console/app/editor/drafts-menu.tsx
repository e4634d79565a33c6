import { formatPillarName } from '@colonnade/api-client/lookups';
import { Button } from '../components/controls.tsx';
import { Icon } from '../components/icon.tsx';
import { formatCount } from '../lib/format.ts';
import { describeScope } from '../lib/scopes.ts';
import { type Draft, dropDraft, listDrafts, listFormDrafts, mightContainSecret } from './drafts.ts';
import { dropFormDraft, findDraftReason } from './form-drafts.ts';
import { getDraftKey, openEditor } from './task.ts';

/** Shows the number of unsaved drafts on every screen, with a link to each. */
export function DraftsMenu() {
  const drafts = listDrafts();
  const forms = listFormDrafts();
  const count = drafts.length + forms.length;
  if (count === 0) return null;
  return (
    <>
      <button type="button" class="drafts" popovertarget="drafts" aria-label={formatCount(count, 'draft')}>
        {count} <span>{count === 1 ? 'draft' : 'drafts'}</span>
        <Icon name="change" />
      </button>
      <ul id="drafts" popover="auto" aria-label="Drafts">
        {drafts.map((draft) => (
          <li key={getDraftKey(draft.task)}>
            <Button class="link" onClick={() => openEditor({ task: draft.task })}>
              {describeDraft(draft)}
            </Button>
            <Button
              class="bare"
              label={`Discard ${describeDraft(draft)}`}
              onClick={() => dropDraft(draft.task)}
            >
              <Icon name="close" />
            </Button>
            {mightContainSecret(draft) && (
              <small class="faint">May contain a secret, so it will be lost on reload.</small>
            )}
          </li>
        ))}
        {forms.map((form) => (
          <li key={`${form.screen} ${form.title}`}>
            <a class="link" href={form.screen} onClick={closeMenu}>
              {form.title}
            </a>
            <Button class="bare" label={`Discard ${form.title}`} onClick={() => dropFormDraft(form)}>
              <Icon name="close" />
            </Button>
            {findDraftReason(form) && <q>{findDraftReason(form)}</q>}
            <small class="faint">
              Open the form again to continue, or discard this if it no longer applies.
            </small>
          </li>
        ))}
      </ul>
    </>
  );
}

function closeMenu(): void {
  document.getElementById('drafts')?.hidePopover();
}

/** Returns a label such as `nginx for shops`. */
export function describeDraft({ name, pillarenv }: Pick<Draft, 'name' | 'pillarenv'>): string {
  return `${formatPillarName(name) || 'a new pillar'} for ${describeScope(pillarenv).name}`;
}
