import type { AuditEntry } from '@colonnade/contracts';

/** One line of the activity feed: a user, an action and its object. */
export type ActivityEntry = {
  id: string;
  at: string;
  kind: AuditEntry['kind'] | 'run' | 'soon' | 'proposals';
  /** Set if the entry is not a result, but says what the results lack. */
  isWarning?: boolean;
  user: string;
  /** Set if the user and the object belong to a Kubernetes cluster. */
  cluster?: string;
  /** Set if the entry is a generation. */
  generation?: string;
  /** For a hook run: what it was about, its generation, and how to repeat it if it failed. */
  subject?: { text: string; link?: string };
  generationOfRun?: string;
  retry?: { event: string; retry: string };
  action: string;
  object: string;
  link?: string;
  place?: string;
  /** Replaces `place` in an entry from the audit log, with its leading separator: " in web". */
  where?: string;
  /** The end of the sentence: a summary of the change, or why it didn't happen. */
  rest?: string;
  reason?: string;
  /** Set when a pillar was changed. */
  pid?: string;
  /** The clock of the pillar's version, if the entry comes from the pillar rather than from the audit log. */
  clock?: number;
  /** Set if the audit log records a move or a rename. Older records don't say where the pillar went. */
  isMove?: boolean;
  /** Set if a recent emergency wrote to this pillar. Only the history knows whether it wrote this version. */
  mightBeEmergency?: boolean;
  outcome?: AuditEntry['outcome'];
  details: Record<string, string>;
};
