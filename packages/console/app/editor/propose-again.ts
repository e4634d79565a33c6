import { formatPillarName } from '@colonnade/api-client/lookups';
import type { ProposedPillar } from '@colonnade/contracts';
import { getLookupName } from '@colonnade/contracts/lookup-names';
import { callApi } from '../api/client.ts';
import { isWholeSecret } from '../lib/values.ts';
import { toEditorContent } from './content.ts';
import { hasSecretFields } from './diagnostics.ts';
import { type Draft, putDraft } from './drafts.ts';
import type { EditorTask } from './task.ts';

/**
 * Turns a closed proposal's pillar into a draft. It starts from the proposal's own base, so that the editor can tell
 * the author's edits from those that others have made since.
 * @throws ApiError; Error if the pillar has become a secret, or is no longer one
 */
export async function draftProposedPillar(
  task: EditorTask,
  { pid, name, pillarenv, proposed }: ProposedPillar,
  reason: string,
): Promise<void> {
  if (proposed === undefined) return;
  const { outline, hidden, is_secret: isWhole, base } = proposed;
  const draft: Draft = {
    task,
    name,
    pillarenv,
    entry: toEditorContent(isWhole ? '' : outline),
    hidden,
    isSecret: isWhole || getLookupName(name) !== undefined || hasSecretFields(outline),
    reason,
    asksForSecrets: true,
  };
  if (pid === undefined)
    return putDraft({ ...draft, choices: { sort: isWhole ? 'secret' : 'plain', recipe: {} } });
  const current = await callApi('GET /pillars/:pid', { params: { pid } });
  if (isWholeSecret(current) !== isWhole)
    throw new Error(
      `${formatPillarName(name)} is ${isWhole ? 'not a' : 'now a'} secret. Change it on its page`,
    );
  putDraft({ ...draft, base: isWhole ? current : { ...current, ...base, name, pillarenv } });
}
