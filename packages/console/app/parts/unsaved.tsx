import type { PillarView } from '@colonnade/contracts';
import type { Value } from '@colonnade/value/json';
import { useEffect } from 'preact/hooks';
import { formatAgo } from '../lib/format.ts';
import { isWholeSecret } from '../lib/values.ts';

/** A value that is not saved, and the version it is meant to replace. */
export type Draft = { pillar: PillarView; value: Value; asOutline?: { hidden: boolean } };
export type EditorProps = {
  draft?: Draft;
  onClose: () => void;
  /** The value is saved or proposed. */
  onSent?: () => void;
  onPreview?: (draft: Draft) => void;
};

/** Says that somebody else saved first. */
export function Conflict({ pillar }: { pillar: PillarView }) {
  return (
    <p class="alarm" role="alert">
      <b>Not saved:</b> {pillar.updated_by} saved another value {formatAgo(pillar.updated_at)}.
      {!isWholeSecret(pillar) && ' Below, − is theirs and + is yours.'}
    </p>
  );
}

/** Makes the browser ask before it closes or reloads a tab with unsaved work. */
export function useLeaveWarning(isUnsaved: boolean): void {
  useEffect(() => {
    const warn = (event: Event) => isUnsaved && event.preventDefault();
    addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, [isUnsaved]);
}
