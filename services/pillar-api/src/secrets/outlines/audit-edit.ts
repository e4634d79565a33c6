import { isWholeSecret, SECRET_EDIT_ANNOTATION } from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import { annotateAudit } from '../../estate/audit-annotations.ts';
import { listSealedIds } from '../sealed-ids.ts';

type Content = Pick<PillarDraft, 'value' | 'isSecret'>;

/** Replacing or sealing a field is an ordinary edit of the outline, so its record has to say which one it was. */
export function annotateSecretEdit(before: Content, after: Content, sealsPlainValue: boolean): void {
  const listIds = (content: Content) => new Set(listSealedIds(content).map(({ id }) => id));
  const oldIds = listIds(before);
  const newIds = listIds(after);
  const verbs = [
    !oldIds.isSubsetOf(newIds) && !newIds.isSubsetOf(oldIds) && 'replace',
    sealsPlainValue && 'seal',
    isWholeSecret(before) && 'unseal',
  ];
  annotateAudit({ [SECRET_EDIT_ANNOTATION]: verbs.filter(Boolean).join(' ') || 'none' });
}
